#!/usr/bin/python3
# redis-py's Lock. README.md says what a driver does.
import os
import random
import sys
import time

import redis
from redis.exceptions import LockNotOwnedError, ResponseError

port, key, ttl_ms = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
client = redis.Redis(host="127.0.0.1", port=port)
now = time.monotonic_ns


def new_lock():
    return client.lock(key, timeout=ttl_ms / 1000)


def valid_until(asked):
    return asked + int(ttl_ms * 0.99e6) - 2_000_000


def cycles(most):
    times = []
    enough = now() + 100_000_000
    while len(times) < int(most) and now() < enough:
        begun = now()
        with new_lock():
            pass
        times.append(now() - begun)
    return times


def turns(end, longest_pause):
    times = []
    while now() < int(end):
        times.append(now())
        with new_lock():
            times.append(now())
            time.sleep(0.001)
            times.append(now())
        if int(longest_pause) > 0:
            time.sleep(random.uniform(0, int(longest_pause) / 1e9))
    return times


def contend(seed, file):
    random.seed(int(seed))
    log = os.open(file, os.O_WRONLY | os.O_APPEND)

    def log_event(what, *numbers):
        os.write(log, " ".join(map(str, (what, os.getpid(), *numbers))).encode() + b"\n")

    while True:
        lock = new_lock()
        asked = now()
        if not lock.acquire(blocking=False):
            time.sleep(random.uniform(0, 0.003))
            continue
        until = valid_until(asked)
        log_event("in", now(), until)
        try:
            if now() < until:
                time.sleep(random.uniform(0, 0.0005))
            if random.randrange(4) == 0:
                asked = now()
                lock.reacquire()
                until = valid_until(asked)
                log_event("in", now(), until)
            log_event("out", now())
            lock.release()
        except (LockNotOwnedError, ResponseError) as error:
            # WRONGTYPE: the lock was lost, and symfony/lock has the key now. It keeps a sorted set.
            if isinstance(error, ResponseError) and "WRONGTYPE" not in str(error):
                raise
            if now() < until:
                log_event("lost_lease", now())


print("redis-py", redis.__version__, flush=True)
for line in sys.stdin:
    name, *arguments = line.split()
    print(*{"cycles": cycles, "turns": turns, "contend": contend}[name](*arguments), flush=True)
