"""Measures the drivers in peers/ for scripts/bench peers. Each driver times itself: see peers/README.md.

The results go into README, docs/performance.md and docs/peers.svg, but only if all libraries were measured.
"""
import argparse
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median, quantiles

from page import draw, duration, number, replace_section, table

CLIENTS = 4
TURNS_NS = 1_500_000_000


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


def read_line(driver):
    return driver.stdout.readline() or sys.exit(f"{driver.args[0]} ended early")


def ask(drivers, request):
    """Returns each driver's times in seconds."""
    for driver in drivers:
        print(request, file=driver.stdin, flush=True)
    return [[int(word) / 1e9 for word in read_line(driver).split()] for driver in drivers]


class Library:
    def __init__(self, stack, command):
        self.drivers = [start(stack, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) for _ in range(CLIENTS)]
        for driver in self.drivers:
            self.name = read_line(driver).strip()
            for _ in range(5):  # for JIT compilers
                ask([driver], "cycles 1000")
        self.cycles, self.gaps = [], []  # all samples
        self.longest_waits, self.rates, self.fewest, self.most = [], [], [], []  # one per round

    def measure_cycles(self):
        [times] = ask(self.drivers[:1], "cycles 200")
        self.cycles += times

    def measure_turns(self):
        begin = time.monotonic_ns()
        replies = ask(self.drivers, f"turns {begin + TURNS_NS}")
        turns, waits = [], []
        for client, times in enumerate(replies):
            grants, releases = times[::2], times[1::2]
            turns += [(grant, release, client) for grant, release in zip(grants, releases)]
            waits += [grant - since for grant, since in zip(grants, [begin / 1e9, *releases])]
        turns.sort()
        for (_, release, previous), (grant, _, client) in zip(turns, turns[1:]):
            if grant < release:
                raise SystemExit(f"{self.name}: two clients held the lock at once")
            if client != previous:
                self.gaps.append(grant - release)
        self.longest_waits.append(max(waits))
        # After the end the lock is idle while the last waiters sleep. That must not lower the rate.
        self.rates.append(sum(grant * 1e9 < begin + TURNS_NS for grant, _, _ in turns) * 1e9 / TURNS_NS)
        self.fewest.append(min(map(len, replies)) / 2)
        self.most.append(max(map(len, replies)) / 2)


def tables(libraries, machine):
    cycles = table(["one cycle over TCP", "median", "99th percentile"], [
        [each.name, duration(median(each.cycles)), duration(quantiles(each.cycles, n=100)[98])] for each in libraries])
    turns = table([f"{CLIENTS} clients, one key", "hand-over", "longest wait", "turns a second", "turns per client"], [
        [each.name, duration(median(each.gaps)), duration(median(each.longest_waits)), number(median(each.rates)),
         f"{median(each.fewest):.0f}–{median(each.most):.0f}"] for each in libraries])
    return "\n\n".join([machine, cycles, turns])


def summary(libraries):
    """The table that README shows, and with which docs/performance.md opens."""
    labels = {"hiredis": "{}, as the baseline", "redlease": "{}", "redis-plus-plus": "{}, no fence"}
    rows = []
    for each in libraries:
        label = labels.get(each.name.split()[0])
        if label:
            rows.append([label.format(each.name), duration(median(each.cycles)), duration(median(each.longest_waits))])
    return table(["library", "acquire and release a free lock", f"longest wait of {CLIENTS} contending clients"], rows)


def draw_picture(libraries):
    draw("peers.svg", "What a lock costs (medians; bare hiredis is the baseline)", [
        ("Acquire and release a free key (shorter is better)", duration,
         [(each.name, median(each.cycles)) for each in libraries]),
        (f"{CLIENTS} clients, one key: longest wait (shorter is better)", duration,
         [(each.name, median(each.longest_waits)) for each in libraries]),
        (f"{CLIENTS} clients, one key: turns a second (longer is better)", number,
         [(each.name, median(each.rates)) for each in libraries]),
        (f"{CLIENTS} clients, one key: hand-over (shorter is better)", duration,
         [(each.name, median(each.gaps)) for each in libraries])])


def measure_all(commands, rounds):
    """The libraries take turns, so that a slow moment of the machine does not fall on one of them alone."""
    with ExitStack() as stack:
        port = start_server(stack)
        # Each library has its own key, so that none meets what another has left on the server.
        libraries = [Library(stack, [*command, port, f"mutex:bench:{index}", "30000"])
                     for index, command in enumerate(commands)]
        for measure, count in (Library.measure_cycles, 12 * rounds), (Library.measure_turns, rounds):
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
    commands = [[programs / "peer_floor"], [programs / "peer_redlease"], [programs / "peer_redlease", "unfenced"]]
    if arguments.redis_plus_plus:
        commands.append([programs / "peer_redis_plus_plus"])
    commands += [[peers / "redis_py.py"], [peers / "symfony_lock.php"], [peers / "node.js", "redlock"],
                 [peers / "node.js", "redis-semaphore"]]

    libraries = measure_all(commands, arguments.rounds)
    text = tables(libraries, arguments.machine)
    if arguments.redis_plus_plus:
        replace_section("performance.md", "peers", text)
        for page in "performance.md", "../README.md":
            replace_section(page, "summary", summary(libraries))
        draw_picture(libraries)
    else:
        print(text, end="\n\n")
        print("redis-plus-plus was not measured, so docs/performance.md and docs/peers.svg are unchanged.")
        print("To include it, install it and run: scripts/bench peers --redis-plus-plus PREFIX")


main()
