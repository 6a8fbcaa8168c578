// node semaphore.js PORT CLIENTS LIMIT HOLD_MS SECONDS: redis-semaphore for semaphore.cpp. It polls every 10 ms by default.
'use strict';
const { setTimeout: sleep } = require('timers/promises');
const Redis = require('ioredis');
const { Semaphore } = require('redis-semaphore');

const [port, clients, limit, hold, seconds] = process.argv.slice(2).map(Number);
const now = () => performance.now() / 1000;

async function takeTurns(index) {
  const client = new Redis(port, '127.0.0.1');
  let turns = '';
  while (now() < seconds) {
    const permit = new Semaphore(client, 'bench:semaphore', limit, { lockTimeout: 30000, acquireTimeout: 60000 });
    await permit.acquire();
    const begin = now();
    await sleep(hold);
    turns += `${index} ${begin} ${now()}\n`;
    await permit.release();
  }
  client.disconnect();
  process.stdout.write(turns);
}

for (let i = 0; i < clients; ++i) takeTurns(i);
