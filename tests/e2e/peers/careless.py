#!/usr/bin/python3
# A deliberately broken lock, which deletes the key without checking who holds it. The tests use it to show that their checker
# finds violations. Of the driver protocol in bench/peers/README.md, it implements only `contend`.
import os
import random
import sys
import time

import redis

port, key, ttl_ms = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
client = redis.Redis(host="127.0.0.1", port=port)
_, seed, file = sys.stdin.readline().split()
random.seed(int(seed))
log = os.open(file, os.O_WRONLY | os.O_APPEND)


def log_event(*words):
    os.write(log, " ".join(map(str, words)).encode() + b"\n")


while True:
    asked = time.monotonic_ns()
    if client.set(key, "mine", nx=True, px=ttl_ms):
        log_event("in", os.getpid(), time.monotonic_ns(), asked + int(ttl_ms * 0.99e6) - 2_000_000)
        # The bug shows only if the test pauses this process while it holds the lock. With a hold as short as those of the
        # other contenders, that could take the test over half a minute.
        time.sleep(0.02)
        log_event("out", os.getpid(), time.monotonic_ns())
        client.delete(key)
    else:
        time.sleep(random.uniform(0, 0.003))
