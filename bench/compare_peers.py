"""compare_peers.py PROGRAMS MACHINE ROUNDS: measures the drivers in peers/, and writes them into docs/performance.md.

PROGRAMS is the folder with peer_floor and peer_redlease. Each driver times itself: see peers/README.md.
"""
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


def publish(libraries, machine):
    cycles = table(["one cycle over TCP", "median", "99th percentile"], [
        [each.name, duration(median(each.cycles)), duration(quantiles(each.cycles, n=100)[98])] for each in libraries])
    turns = table([f"{CLIENTS} clients, one key", "hand-off", "longest wait", "turns a second", "turns per client"], [
        [each.name, duration(median(each.gaps)), duration(median(each.longest_waits)), number(median(each.rates)),
         f"{median(each.fewest):.0f}–{median(each.most):.0f}"] for each in libraries])
    replace_section("performance.md", "peers", "\n\n".join([machine, cycles, turns]))
    draw("peers.svg", "What a lock costs (shorter is better; bare hiredis is the baseline)", [
        ("Acquire and release a free key, median", duration, [(each.name, median(each.cycles)) for each in libraries]),
        (f"Longest wait of {CLIENTS} clients for one key", duration,
         [(each.name, median(each.longest_waits)) for each in libraries])])


def main(programs, machine, rounds):
    peers = Path(__file__).resolve().parent / "peers"
    commands = [[programs / "peer_floor"], [programs / "peer_redlease"], [peers / "redis_py.py"],
                [peers / "symfony_lock.php"], [peers / "node.js", "redlock"], [peers / "node.js", "redis-semaphore"]]
    with ExitStack() as stack:
        port = start_server(stack)
        libraries = [Library(stack, [*command, port, "mutex:bench", "30000"]) for command in commands]
        for measure, count in (Library.measure_cycles, 12 * rounds), (Library.measure_turns, rounds):
            for index in range(count):
                first = index % len(libraries)
                for library in libraries[first:] + libraries[:first]:
                    measure(library)
    publish(libraries, machine)


main(Path(sys.argv[1]).resolve(), sys.argv[2], int(sys.argv[3]))
