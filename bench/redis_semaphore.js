// node redis_semaphore.js PORT CALLERS
// Each caller acquires and releases a mutex of its own. Prints a count of cycles and the seconds that they took.
'use strict';
const { setTimeout: sleep } = require('timers/promises');
const Redis = require('ioredis');
const { Mutex } = require('redis-semaphore');

const [port, callers] = process.argv.slice(2).map(Number);
const client = new Redis(port, '127.0.0.1', { enableAutoPipelining: true });
let cycles = 0;

async function caller(name) {
  for (;; ++cycles) {
    const mutex = new Mutex(client, name, { lockTimeout: 30000 });
    await mutex.acquire();
    await mutex.release();
  }
}

async function main() {
  for (let i = 0; i < callers; ++i) caller(`bench:${i}`);
  await sleep(1500); // for the JIT compiler
  cycles = 0;
  const start = performance.now();
  await sleep(2000);
  console.log(cycles, (performance.now() - start) / 1000);
  process.exit(0);
}

main();
