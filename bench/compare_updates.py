"""Measures updates beside RedMutex and WATCH, and reads beside GET, for scripts/bench peers.

The tables go into docs/performance.md, unless another build of redlease is measured too.
"""
import argparse
import re
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import NamedTuple

from drivers import in_rotation, read_line, start_delay, start_driver, start_server
from page import number, replace_section, table

RUN_NS = 500_000_000


class Work(NamedTuple):
    label: str
    threads: int
    accounts: int
    is_far: bool  # whether the server is 1 ms away
    our_line: str = "updates"  # the other drivers always get `updates`, and so use threads


WORKS = [Work("1 thread, 1 ms", 1, 1, is_far=True),
         Work("16 threads, 1 ms", 16, 16, is_far=True),
         Work("256 threads, 1 ms", 256, 256, is_far=True),
         Work("256 asynchronous updates against 256 threads, 1 ms", 256, 256, is_far=True, our_line="async_updates"),
         Work("8 threads on one account, 1 ms", 8, 1, is_far=True),
         Work("1 thread, loopback", 1, 1, is_far=False),
         Work("16 threads, loopback", 16, 16, is_far=False),
         Work("8 threads on one account, loopback", 8, 1, is_far=False)]


def cpu_seconds(server):
    info = subprocess.check_output(["redis-cli", "-p", server, "INFO", "cpu"], text=True)
    return sum(float(seconds) for seconds in re.findall(r"^used_cpu_(?:sys|user):([\d.]+)", info, re.MULTILINE))


class Updater:
    """A driver that adds 1 to its own accounts, and the balances that they must have."""

    def __init__(self, stack, command, port, key, accounts, line="updates"):
        self.driver = start_driver(stack, [*command, port, key, "30000"])
        self.name = read_line(self.driver).strip()
        self.line = line
        self.balances = {f"{key}:account:{account}": 0 for account in range(accounts)}
        self.rates, self.server_loads = [], []  # one per round

    def run(self, threads, server):
        """Returns the updates per second, and the share of a core that the server has used. The updates under way at the end
        count, and so does their time."""
        cpu_before = cpu_seconds(server)
        begun = time.monotonic_ns()
        print(f"{self.line} {threads} {len(self.balances)} {begun + RUN_NS}", file=self.driver.stdin, flush=True)
        counts = [int(word) for word in read_line(self.driver).split()]
        seconds = (time.monotonic_ns() - begun) / 1e9
        server_load = (cpu_seconds(server) - cpu_before) / seconds
        for account, count in zip(self.balances, counts, strict=True):
            self.balances[account] += count
        self.check_balances(server)
        return sum(counts) / seconds, server_load

    def check_balances(self, server):
        requests = "".join(f"HGET {account} balance\n" for account in self.balances)
        replies = subprocess.check_output(["redis-cli", "-p", server], input=requests, text=True).splitlines()
        for (account, expected), reply in zip(self.balances.items(), replies, strict=True):
            if int(reply or 0) != expected:
                raise SystemExit(f"{self.name}: after {expected} updates, the balance of {account} is {reply or 0}")


def measure_updates(programs, rounds, work, beside):
    """Returns the Updaters of redlease, of RedMutex, of WATCH, and of the driver `beside` if there is one."""
    with ExitStack() as stack:
        server = start_server(stack)
        # The proxy gets slower with each connection. The locks share one, so that the connections of redis-plus-plus
        # delay all of them. WATCH has as many connections again, so it gets another.
        for_locks, for_watch = (start_delay(stack, programs / "peer_delay", server) if work.is_far else server for _ in range(2))
        updaters = [Updater(stack, [programs / "peer_redlease"], for_locks, "bench:0", work.accounts, work.our_line),
                    Updater(stack, [programs / "peer_redis_plus_plus", "try_lock"], for_locks, "bench:1", work.accounts),
                    Updater(stack, [programs / "peer_floor"], for_watch, "bench:2", work.accounts)]
        if beside:
            updaters.append(Updater(stack, [beside], for_locks, "bench:3", work.accounts))
        for updater in updaters:
            updater.run(work.threads, server)  # opens the connections before anything counts
        for updater in in_rotation(updaters, rounds):
            rate, server_load = updater.run(work.threads, server)
            updater.rates.append(rate)
            updater.server_loads.append(server_load)
        return updaters


def read_rate(driver):
    """Returns the reads per second, from five batches of 100 ms."""
    times = []
    for _ in range(5):
        print("reads 1000", file=driver.stdin, flush=True)
        times += [int(word) for word in read_line(driver).split()]
    return len(times) * 1e9 / sum(times)


def measure_reads(programs, rounds):
    """Returns the rates in each round, of Client::read and of a plain GET."""
    with ExitStack() as stack:
        server = start_server(stack)
        subprocess.check_output(["redis-cli", "-p", server, "SET", "bench:value", "x" * 100])
        rates = {}
        for program in "peer_redlease", "peer_floor":
            proxy = start_delay(stack, programs / "peer_delay", server)
            driver = start_driver(stack, [programs / program, proxy, "bench:value", "30000"])
            read_line(driver)
            read_rate(driver)  # opens the connection before anything counts
            rates[driver] = []
        for driver in in_rotation(list(rates), rounds):
            rates[driver].append(read_rate(driver))
        return rates.values()


def ratio(rates, their_rates):
    ratios = [rate / their_rate for rate, their_rate in zip(rates, their_rates, strict=True)]
    return f"**{median(ratios):.2f}** ({min(ratios):.2f}–{max(ratios):.2f})"


def updates_table(programs, rounds, beside):
    header = ["updates a second", "`update`", "`RedMutex`", "`WATCH`, no lock", "`update` to `RedMutex`", "`update` to `WATCH`",
              "server's core for `update`"]
    if beside:
        header += ["other build", "other build to `RedMutex`", "`update` to other build"]
    rows = []
    for work in WORKS:
        ours, mutex, watch, *others = measure_updates(programs, rounds, work, beside)
        row = [work.label, *(number(median(each.rates)) for each in (ours, mutex, watch)),
               ratio(ours.rates, mutex.rates), ratio(ours.rates, watch.rates), f"{median(ours.server_loads):.0%}"]
        for other in others:
            row += [number(median(other.rates)), ratio(other.rates, mutex.rates), ratio(ours.rates, other.rates)]
        rows.append(row)
    return table(header, rows)


def reads_table(programs, rounds):
    ours, plain = measure_reads(programs, rounds)
    return table(["reads a second", "`read`, no lease", "`GET` by hiredis", "`read` to `GET`"],
                 [["1 thread, 1 ms", number(median(ours)), number(median(plain)), ratio(ours, plain)]])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with the compiled drivers")
    parser.add_argument("machine", help="the description of the machine, which goes above the table")
    parser.add_argument("rounds", type=int)
    parser.add_argument("--beside", type=Path, help="the peer_redlease of another build, whose blocking updates are measured too")
    arguments = parser.parse_args()

    programs = arguments.programs.resolve()
    text = "\n\n".join([arguments.machine, updates_table(programs, arguments.rounds, arguments.beside),
                        reads_table(programs, arguments.rounds)])
    if arguments.beside:
        print(text)
    else:
        replace_section("performance.md", "updates", text)


main()
