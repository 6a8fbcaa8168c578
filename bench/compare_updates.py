"""Measures Client::update beside RedMutex and WATCH for scripts/bench peers, and writes the table into docs/performance.md."""
import argparse
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from drivers import in_rotation, read_line, start_delay, start_driver, start_server
from page import number, replace_section, table

RUN_NS = 500_000_000
# The label, the numbers of threads and of accounts, and whether the server is 1 ms away.
ROWS = [("1 thread, 1 ms", 1, 1, True),
        ("16 threads, 1 ms", 16, 16, True),
        ("256 threads, 1 ms", 256, 256, True),
        ("8 threads on one account, 1 ms", 8, 1, True),
        ("1 thread, loopback", 1, 1, False),
        ("16 threads, loopback", 16, 16, False)]


class Updater:
    """A driver that adds 1 to its own accounts, and the balances that they must have."""

    def __init__(self, stack, command, port, key, accounts):
        self.driver = start_driver(stack, [*command, port, key, "30000"])
        self.name = read_line(self.driver).strip()
        self.balances = {f"{key}:account:{account}": 0 for account in range(accounts)}
        self.rates = []  # one per round

    def run(self, threads, server):
        """Returns the updates per second. Those under way at the end count, and so does their time."""
        begun = time.monotonic_ns()
        print(f"updates {threads} {len(self.balances)} {begun + RUN_NS}", file=self.driver.stdin, flush=True)
        counts = [int(word) for word in read_line(self.driver).split()]
        rate = sum(counts) * 1e9 / (time.monotonic_ns() - begun)
        for account, count in zip(self.balances, counts, strict=True):
            self.balances[account] += count
        self.check_balances(server)
        return rate

    def check_balances(self, server):
        requests = "".join(f"HGET {account} balance\n" for account in self.balances)
        replies = subprocess.check_output(["redis-cli", "-p", server], input=requests, text=True).splitlines()
        for (account, expected), reply in zip(self.balances.items(), replies, strict=True):
            if int(reply or 0) != expected:
                raise SystemExit(f"{self.name}: after {expected} updates, the balance of {account} is {reply or 0}")


def measure(programs, rounds, threads, accounts, is_far):
    """Returns the rates in each round, of redlease, of RedMutex and of WATCH."""
    with ExitStack() as stack:
        server = start_server(stack)
        # The proxy gets slower with each connection. The two locks share one, so that the connections of redis-plus-plus
        # delay both. WATCH has as many connections again, so it gets another.
        for_locks, for_watch = (start_delay(stack, programs / "peer_delay", server) if is_far else server for _ in range(2))
        updaters = [Updater(stack, [programs / "peer_redlease"], for_locks, "bench:0", accounts),
                    Updater(stack, [programs / "peer_redis_plus_plus", "try_lock"], for_locks, "bench:1", accounts),
                    Updater(stack, [programs / "peer_floor"], for_watch, "bench:2", accounts)]
        for updater in updaters:
            updater.run(threads, server)  # opens the connections before anything counts
        for updater in in_rotation(updaters, rounds):
            updater.rates.append(updater.run(threads, server))
        return [updater.rates for updater in updaters]


def ratio(rates, their_rates):
    ratios = [rate / their_rate for rate, their_rate in zip(rates, their_rates, strict=True)]
    return f"**{median(ratios):.2f}** ({min(ratios):.2f}–{max(ratios):.2f})"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with the compiled drivers")
    parser.add_argument("machine", help="the description of the machine, which goes above the table")
    parser.add_argument("rounds", type=int)
    arguments = parser.parse_args()

    rows = []
    for label, *work in ROWS:
        ours, mutex, watch = measure(arguments.programs.resolve(), arguments.rounds, *work)
        rows.append([label, *(number(median(rates)) for rates in (ours, mutex, watch)), ratio(ours, mutex), ratio(ours, watch)])
    header = ["updates a second", "`update`", "`RedMutex`", "`WATCH`, no lock", "`update` to `RedMutex`", "`update` to `WATCH`"]
    replace_section("performance.md", "updates", f"{arguments.machine}\n\n{table(header, rows)}")


main()
