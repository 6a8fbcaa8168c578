#!/usr/bin/env node
// node-redlock and redis-semaphore, by the first argument; both over ioredis. README.md says what a driver does.
// NODE_PATH names the folder with the packages.
'use strict';
const fs = require('fs');
const readline = require('readline');
const Redis = require('ioredis');

const [library, port, key, ttlText] = process.argv.slice(2);
const ttl = Number(ttlText);
const client = new Redis(Number(port), '127.0.0.1');
const now = () => process.hrtime.bigint();
const ms = (count) => BigInt(Math.round(count * 1e6));
// The lock was lost, and symfony/lock has the key now. It keeps a sorted set.
const unlessOfAnotherType = (error) => {
  if (!error.message.startsWith('WRONGTYPE')) throw error;
};
const sleep = (length) => new Promise((resolve) => setTimeout(resolve, length));
// A timer counts in whole milliseconds, so the holds and pauses of turns would differ from those of the other drivers.
const neverNotified = new Int32Array(new SharedArrayBuffer(4));
const block = (nanoseconds) => Atomics.wait(neverNotified, 0, 0, nanoseconds / 1e6);

// A lock has acquire(), which waits; tryAcquire(), which does not, and returns whether it got it; until(), extend() and
// release(), which return false if the lock turned out to be lost.
const makers = {
  redlock() {
    const Redlock = require('redlock');
    const waiting = new Redlock([client], { retryCount: -1 });
    const trying = new Redlock([client], { retryCount: 0 });
    const succeeded = (promise) => promise.then(() => true, (error) => {
      if (error instanceof Redlock.LockError) return false;
      throw error;
    });
    return () => {
      let lock;
      return {
        acquire: async () => { lock = await waiting.lock(key, ttl); },
        tryAcquire: () => succeeded(trying.lock(key, ttl).then((got) => { lock = got; })),
        until() {
          const from = now();
          return from + ms(lock.expiration - Date.now());
        },
        extend: () => succeeded(lock.extend(ttl)),
        release: () => succeeded(lock.unlock()),
      };
    };
  },
  'redis-semaphore'() {
    const { Mutex } = require('redis-semaphore');
    process.on('unhandledRejection', unlessOfAnotherType); // from a renewal in the background
    const name = key.replace(/^mutex:/, '');
    return () => {
      let mutex;
      let asked;
      let lost = false;
      const options = { lockTimeout: ttl, onLockLost: () => { lost = true; } };
      return {
        async acquire() {
          mutex = new Mutex(client, name, options);
          await mutex.acquire();
        },
        async tryAcquire() {
          mutex = new Mutex(client, name, { ...options, acquireAttemptsLimit: 1 });
          asked = now();
          return mutex.tryAcquire();
        },
        until: () => asked + ms(ttl * 0.99 - 2),
        extend: async () => !lost, // it does that by itself
        async release() {
          await mutex.release().catch((error) => {
            unlessOfAnotherType(error);
            lost = true;
          });
          return !lost;
        },
      };
    };
  },
};
const newLock = makers[library]();

const commands = {
  async cycles(most) {
    const times = [];
    const enough = now() + ms(100);
    while (times.length < Number(most) && now() < enough) {
      const begun = now();
      const lock = newLock();
      await lock.acquire();
      await lock.release();
      times.push(now() - begun);
    }
    return times;
  },

  async turns(end, longestPause) {
    const times = [];
    while (now() < BigInt(end)) {
      times.push(now());
      const lock = newLock();
      await lock.acquire();
      times.push(now());
      block(1e6);
      times.push(now());
      await lock.release();
      if (Number(longestPause) > 0) block(Math.random() * Number(longestPause));
    }
    return times;
  },

  async contend(seed, file) {
    let state = Number(seed) % 2147483647 + 1;
    const random = (below) => {
      state = (state * 48271) % 2147483647;
      return state % below;
    };
    const log = fs.openSync(file, 'a');
    const log_event = (what, ...numbers) => fs.writeSync(log, [what, process.pid, ...numbers].join(' ') + '\n');
    for (;;) {
      const lock = newLock();
      if (!await lock.tryAcquire()) {
        await sleep(random(4));
        continue;
      }
      let until = lock.until();
      log_event('in', now(), until);
      if (now() < until) await sleep(random(2));
      let owned = true;
      if (random(4) === 0) {
        owned = await lock.extend();
        if (owned) {
          until = lock.until();
          log_event('in', now(), until);
        }
      }
      log_event('out', now());
      if (owned) owned = await lock.release();
      if (!owned && now() < until) log_event('lost_lease', now());
    }
  },
};

async function main() {
  const packageFile = require.resolve(library).replace(/(node_modules\/[^/]+\/).*/, '$1package.json');
  console.log(library.replace(/^redlock/, 'node-redlock'), JSON.parse(fs.readFileSync(packageFile)).version);
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [name, ...words] = line.split(' ');
    console.log((await commands[name](...words)).join(' '));
  }
  client.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
