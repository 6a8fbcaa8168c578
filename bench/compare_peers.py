"""Measures the drivers in peers/ for scripts/bench peers. Each driver times itself: see peers/README.md.

The results go into README, docs/performance.md and docs/images/peers.svg, but only if all libraries were measured.
"""
import argparse
import math
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median, quantiles

from page import LowerBound, draw, duration, number, replace_section, table

CLIENTS = 4
TURNS_NS = 1_500_000_000
RUN_LENGTH = f"{TURNS_NS / 1e9:g} s"
THREADS = 16, 64
THREADS_NS = 500_000_000


def start(stack, command, **options):
    process = stack.enter_context(subprocess.Popen(command, text=True, **options))
    stack.callback(process.kill)
    return process


def start_server(stack):
    """Returns the port of a new server that has the token for peer_floor."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = str(probe.getsockname()[1])
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    server = start(stack, ["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""],
                   cwd=folder, stdout=subprocess.PIPE)
    if not any("Ready to accept connections" in line for line in server.stdout):
        raise SystemExit(f"redis-server did not start on port {port}")
    subprocess.check_output(["redis-cli", "-p", port, "LPUSH", "token", "1"])
    return port


def start_delay(stack, program, port):
    """Returns the port of a proxy through which the server is 1 ms away."""
    return read_line(start(stack, [program, port], stdin=subprocess.PIPE, stdout=subprocess.PIPE)).strip()


def read_line(driver):
    return driver.stdout.readline() or sys.exit(f"{driver.args[0]} ended early")


def ask(drivers, request):
    """Returns each driver's times in seconds."""
    for driver in drivers:
        print(request, file=driver.stdin, flush=True)
    return [[int(word) / 1e9 for word in read_line(driver).split()] for driver in drivers]


def length_of_wait(since, grant, end):
    """A client that still waits at the run's end gets the lock only because the others stop. It might have waited for any time."""
    return grant - since if grant < end else LowerBound(end - since)


def median_wait(waits):
    """The median is only a lower bound if it depends on how long the waits would have been that were cut short."""
    lowest = median(waits)
    highest = median(math.inf if isinstance(wait, LowerBound) else wait for wait in waits)
    return LowerBound(lowest) if lowest < highest else float(lowest)


class Library:
    def __init__(self, stack, command):
        self.drivers = [start(stack, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) for _ in range(CLIENTS)]
        for driver in self.drivers:
            self.name = read_line(driver).strip()
            for _ in range(5):  # for JIT compilers
                ask([driver], "cycles 1000")
        self.cycles, self.gaps = [], []  # all samples
        self.longest_waits, self.rates, self.fewest, self.most = [], [], [], []  # one per round
        self.thread_rates = {threads: [] for threads in THREADS}  # one per round

    def measure_cycles(self):
        [times] = ask(self.drivers[:1], "cycles 200")
        self.cycles += times

    def thread_rate(self, threads):
        driver = self.drivers[0]
        print(f"threads {threads} {time.monotonic_ns() + THREADS_NS}", file=driver.stdin, flush=True)
        return int(read_line(driver)) * 1e9 / THREADS_NS

    def measure_threads(self):
        for threads, rates in self.thread_rates.items():
            rates.append(self.thread_rate(threads))

    def measure_turns(self):
        begin = time.monotonic_ns()
        end = begin + TURNS_NS
        replies = ask(self.drivers, f"turns {end}")
        turns, waits = [], []
        for client, times in enumerate(replies):
            grants, releases = times[::2], times[1::2]
            turns += [(grant, release, client) for grant, release in zip(grants, releases)]
            waits += [length_of_wait(since, grant, end / 1e9) for grant, since in zip(grants, [begin / 1e9, *releases])]
        turns.sort()
        for (_, release, previous), (grant, _, client) in zip(turns, turns[1:]):
            if grant < release:
                raise SystemExit(f"{self.name}: two clients held the lock at once")
            if client != previous:
                self.gaps.append(grant - release)
        self.longest_waits.append(max(waits))
        # After the end the lock is idle while the last waiters sleep. That must not lower the rate.
        self.rates.append(sum(grant * 1e9 < end for grant, _, _ in turns) * 1e9 / TURNS_NS)
        self.fewest.append(min(map(len, replies)) / 2)
        self.most.append(max(map(len, replies)) / 2)


def name_in(library, baseline):
    """Bare hiredis takes a free lock in one way and takes turns in another, so its rows say which."""
    return f"hiredis, {baseline}" if library.name.startswith("hiredis") else library.name


def tables(libraries, machine):
    cycles = table(["one cycle over TCP", "median", "99th percentile"], [
        [name_in(each, "SET NX"), duration(median(each.cycles)), duration(quantiles(each.cycles, n=100)[98])]
        for each in libraries])
    turns = table([f"{CLIENTS} clients, one key, for {RUN_LENGTH}", "hand-over", "longest wait", "turns a second", "turns per client"], [
        [name_in(each, "BLPOP"), duration(median(each.gaps)), duration(median_wait(each.longest_waits)),
         number(median(each.rates)), f"{median(each.fewest):.0f}–{median(each.most):.0f}"] for each in libraries])
    return "\n\n".join([machine, cycles, turns])


def summary(near, far):
    """The table that README shows, and with which docs/performance.md opens. `far` has some of the libraries in `near`."""
    on_loopback = {each.name: each for each in near}
    rows = []
    for each in far:
        both = on_loopback[each.name], each
        label = each.name if each.name.startswith("redlease") else f"{each.name}, no fence"
        rows.append([label.replace("await_release = false", "`await_release = false`"),
                     *(duration(median(one.cycles)) for one in both),
                     *(duration(median_wait(one.longest_waits)) for one in both),
                     *(number(median(one.rates)) for one in both)])
    return table(["library", "free lock, loopback", "free lock, 1 ms away", "longest wait, loopback",
                  "longest wait, 1 ms away", "turns a second, loopback", "turns a second, 1 ms away"], rows)


def threads_table(libraries):
    """The last library is redis-plus-plus. The ratios to it are computed within each round."""
    *ours, theirs = libraries
    rows = []
    for threads, their_rates in theirs.thread_rates.items():
        row = [f"{threads} threads"]
        for each in ours:
            rates = each.thread_rates[threads]
            ratio = median(rate / their_rate for rate, their_rate in zip(rates, their_rates))
            row.append(f"{number(median(rates))} ({ratio:.2f})")
        rows.append([*row, number(median(their_rates))])
    return table(["cycles a second, 1 ms away", "redlease", "no fence", "`await_release = false`", "redis-plus-plus"], rows)


def draw_picture(libraries):
    draw("peers.svg", "What a lock costs on loopback (medians)", [
        ("Acquire and release a free key (shorter is better)", duration,
         [(name_in(each, "SET NX"), median(each.cycles)) for each in libraries]),
        (f"{CLIENTS} clients, one key: longest wait (shorter is better)", duration,
         [(name_in(each, "BLPOP"), median_wait(each.longest_waits)) for each in libraries]),
        (f"{CLIENTS} clients, one key: turns a second (longer is better)", number,
         [(name_in(each, "BLPOP"), median(each.rates)) for each in libraries]),
        (f"{CLIENTS} clients, one key: hand-over (shorter is better)", duration,
         [(name_in(each, "BLPOP"), median(each.gaps)) for each in libraries])],
        note=f"The {CLIENTS} clients take turns for {RUN_LENGTH}. The sign ≥ marks a lower bound, "
             "where the end of a run cut a wait short.")


def measure_all(commands, rounds, delay=None):
    """The libraries take turns, so that a slow moment of the machine does not fall on one of them alone."""
    with ExitStack() as stack:
        port = start_server(stack)
        if delay:
            port = start_delay(stack, delay, port)
        # Each library has its own key, so that none meets what another has left on the server.
        libraries = [Library(stack, [*command, port, f"mutex:bench:{index}", "30000"])
                     for index, command in enumerate(commands)]
        measurements = [(Library.measure_cycles, 12 * rounds), (Library.measure_turns, rounds)]
        if delay:
            for library in libraries:
                library.thread_rate(max(THREADS))  # opens the connections before anything counts
            measurements.append((Library.measure_threads, rounds))
        for measure, count in measurements:
            for index in range(count):
                first = index % len(libraries)
                for library in libraries[first:] + libraries[:first]:
                    measure(library)
    return libraries


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with the compiled drivers")
    parser.add_argument("machine", help="the description of the machine, which goes above the tables")
    parser.add_argument("rounds", type=int)
    parser.add_argument("--redis-plus-plus", action="store_true", help="measure it too, and write the results")
    arguments = parser.parse_args()

    programs = arguments.programs.resolve()
    peers = Path(__file__).resolve().parent / "peers"
    in_summary = [[programs / "peer_redlease", *mode] for mode in ([], ["unfenced"], ["unawaited"])]
    if arguments.redis_plus_plus:
        in_summary.append([programs / "peer_redis_plus_plus"])
    commands = [[programs / "peer_floor"], *in_summary, [peers / "redis_py.py"], [peers / "symfony_lock.php"],
                [peers / "node.js", "redlock"], [peers / "node.js", "redis-semaphore"]]

    libraries = measure_all(commands, arguments.rounds)
    text = tables(libraries, arguments.machine)
    if arguments.redis_plus_plus:
        far = measure_all(in_summary, arguments.rounds, programs / "peer_delay")
        replace_section("performance.md", "peers", f"{text}\n\n{threads_table(far)}")
        for page in "performance.md", "../README.md":
            replace_section(page, "summary", summary(libraries, far))
        draw_picture([each for each in libraries if "await_release" not in each.name])
    else:
        print(text, end="\n\n")
        print("redis-plus-plus was not measured, so docs/performance.md and docs/images/peers.svg are unchanged.")
        print("To include it, install it and run: scripts/bench peers --redis-plus-plus PREFIX")


main()
