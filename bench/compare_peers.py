"""Measures the drivers in peers/ for scripts/bench peers. Each driver times itself: see peers/README.md.

The results go into docs/performance.md and docs/images/peers.svg, but only if all libraries were measured.
"""
import argparse
import math
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import mean, median, quantiles

from drivers import in_rotation, read_line, start_delay, start_driver, start_server
from page import LowerBound, draw_rows, duration, number, replace_section, table

CLIENTS = 4
TURNS_NS = 1_500_000_000
# The longest pause that a client makes between two of its turns, in nanoseconds.
WITH_PAUSES, WITHOUT_PAUSES = 10_000_000, 0
PAUSES = f"0 to {WITH_PAUSES / 1e6:g} ms"
THREADS = 16, 64
THREADS_NS = 500_000_000
# A selection of the drivers, by their short names in main().
WITH_THREADS = "fenced", "unfenced", "unawaited", "try_lock"


def ask(drivers, request):
    """Returns each driver's times in seconds."""
    for driver in drivers:
        print(request, file=driver.stdin, flush=True)
    return [[int(word) / 1e9 for word in read_line(driver).split()] for driver in drivers]


def length_of_wait(since, grant, end):
    """A client that still waits at the run's end gets the lock only because the others stop. It might have waited for any time."""
    return grant - since if grant < end else LowerBound(end - since)


def median_or_bound(waits):
    """The median is only a lower bound if it depends on how long the waits would have been that were cut short."""
    lowest = median(waits)
    highest = median(math.inf if isinstance(wait, LowerBound) else wait for wait in waits)
    return LowerBound(lowest) if lowest < highest else float(lowest)


class Turns:
    """The results of clients that take turns with one lock. Each list has one value for each round."""

    def __init__(self):
        self.median_waits, self.longest_waits, self.rates, self.fewest, self.most = [], [], [], [], []

    def add_round(self, clients, end):
        """For each client, `clients` has the list of its turns: when it asked, when it had the lock, and when it released."""
        waits = [length_of_wait(asked, grant, end) for turns in clients for asked, grant, _ in turns]
        self.median_waits.append(float(median(waits)))
        self.longest_waits.append(max(waits))
        # A grant after the end does not count, because the other clients have stopped asking by then.
        counts = [sum(grant < end for _, grant, _ in turns) for turns in clients]
        self.rates.append(sum(counts) * 1e9 / TURNS_NS)
        self.fewest.append(min(counts))
        self.most.append(max(counts))

    def median_wait(self):
        return median(self.median_waits)

    def longest_wait(self):
        return median_or_bound(self.longest_waits)

    def rate(self):
        return median(self.rates)


class Library:
    def __init__(self, stack, command):
        self.drivers = [start_driver(stack, command) for _ in range(CLIENTS)]
        for driver in self.drivers:
            self.name = read_line(driver).strip()
            for _ in range(5):  # for JIT compilers
                ask([driver], "cycles 1000")
        self.batches = []  # lists of the times of cycles
        self.turns = {WITH_PAUSES: Turns(), WITHOUT_PAUSES: Turns()}
        self.thread_rates = {threads: [] for threads in THREADS}  # one per round

    def measure_cycles(self):
        self.batches += ask(self.drivers[:1], "cycles 200")

    def mean_cycle(self):
        """redis-plus-plus' lock() sleeps for 0 to 5 whole milliseconds, so the median of single cycles would be 2 or 3 ms by
        chance. We take the mean of each batch instead. The median of those leaves out the slow moments of the machine."""
        return median(mean(batch) for batch in self.batches)

    def p99_cycle(self):
        return quantiles((cycle for batch in self.batches for cycle in batch), n=100)[98]

    def thread_rate(self, threads):
        driver = self.drivers[0]
        print(f"threads {threads} {time.monotonic_ns() + THREADS_NS}", file=driver.stdin, flush=True)
        return int(read_line(driver)) * 1e9 / THREADS_NS

    def measure_turns(self, longest_pause):
        end = time.monotonic_ns() + TURNS_NS
        replies = ask(self.drivers, f"turns {end} {longest_pause}")
        clients = [list(zip(times[::3], times[1::3], times[2::3], strict=True)) for times in replies]
        holds = sorted((grant, release) for turns in clients for _, grant, release in turns)
        for (_, release), (grant, _) in zip(holds, holds[1:]):
            if grant < release:
                raise SystemExit(f"{self.name}: two clients held the lock at once")
        self.turns[longest_pause].add_round(clients, end / 1e9)


class Comparison:
    """Libraries that are measured in turns at one server."""

    def __init__(self, stack, commands, get_port):
        """`commands` has the command of each driver under a short name. `get_port` is called once for each library."""
        # Each library has its own key, so that none meets what another has left on the server.
        self.libraries = {name: Library(stack, [*command, get_port(), f"mutex:bench:{index}", "30000"])
                          for index, (name, command) in enumerate(commands.items())}
        self.round_trip = None
        self.thread_round_trips = {}  # by the number of threads whose connections were open

    def measure_round_trip(self):
        floor = self.libraries["floor"].drivers[:1]
        return median(ping for _ in range(20) for ping in ask(floor, "pings 200")[0])

    def measure_cycles_and_turns(self, rounds):
        libraries = list(self.libraries.values())
        for library in in_rotation(libraries, 12 * rounds):
            library.measure_cycles()
        for library in in_rotation(libraries, rounds):
            library.measure_turns(WITH_PAUSES)
            library.measure_turns(WITHOUT_PAUSES)
        self.round_trip = self.measure_round_trip()

    def measure_threads(self, rounds):
        libraries = [self.libraries[name] for name in WITH_THREADS]
        for threads in THREADS:
            for library in libraries:
                library.thread_rate(threads)  # opens the connections before anything counts
            for library in in_rotation(libraries, rounds):
                library.thread_rates[threads].append(library.thread_rate(threads))
            self.thread_round_trips[threads] = self.measure_round_trip()


def name_in(library, baseline):
    """Bare hiredis takes a free lock in one way and takes turns in another, so its rows say which."""
    return f"hiredis, {baseline}" if library.name.startswith("hiredis") else library.name


def turns_table(heading, libraries, longest_pause):
    rows = []
    for each in libraries:
        turns = each.turns[longest_pause]
        rows.append([name_in(each, "BLPOP"), duration(turns.median_wait()), duration(turns.longest_wait()),
                     number(turns.rate()), f"{median(turns.fewest):.0f}–{median(turns.most):.0f}"])
    return table([heading, "median wait", "longest wait", "turns a second", "turns per client"], rows)


def tables(comparison):
    libraries = comparison.libraries.values()
    return "\n\n".join([
        f"A bare round trip, which is a `PING` by hiredis, took {duration(comparison.round_trip)}.",
        table(["a free lock", "mean", "99th percentile"],
              [[name_in(each, "SET NX"), duration(each.mean_cycle()), duration(each.p99_cycle())] for each in libraries]),
        turns_table(f"{CLIENTS} clients that pause for {PAUSES}", libraries, WITH_PAUSES),
        turns_table(f"{CLIENTS} clients that ask again at once", libraries, WITHOUT_PAUSES)])


def threads_table(comparison):
    """The ratios to redis-plus-plus are computed within each round."""
    *ours, theirs = (comparison.libraries[name] for name in WITH_THREADS)
    rows = []
    for threads, their_rates in theirs.thread_rates.items():
        row = [f"{threads} threads"]
        for each in ours:
            rates = each.thread_rates[threads]
            ratio = median(rate / their_rate for rate, their_rate in zip(rates, their_rates))
            row.append(f"{number(median(rates))} ({ratio:.2f})")
        rows.append([*row, number(median(their_rates)), duration(comparison.thread_round_trips[threads])])
    return table(["free locks a second", "redlease", "no fence", "`await_release = false`", "redis-plus-plus, `try_lock()` first",
                  "bare round trip, without load"], rows)


def draw_picture(comparison):
    libraries = [library for name, library in comparison.libraries.items() if name != "unawaited"]
    labels = [name_in(each, "the baseline").replace("`", "") for each in libraries]
    turns = [each.turns[WITH_PAUSES] for each in libraries]
    draw_rows("peers.svg", "What a lock costs on loopback", labels, [
        ("Longest wait", "shorter is better", duration, [each.longest_wait() for each in turns]),
        ("Turns a second", "more is better", number, [each.rate() for each in turns]),
        ("Free lock", "shorter is better", duration, [each.mean_cycle() for each in libraries])],
        notes=[f"Waits and turns: {CLIENTS} clients share a lock for {TURNS_NS / 1e9:g} s. Each holds it for 1 ms, and then pauses "
               f"for {PAUSES}. Free lock: acquire and release.",
               "The other libraries poll, with their default delays. Those of redis-py, node-redlock and redis-semaphore can be shortened.",
               "For waits and turns, the baseline only passes a token through a list, which is no lock."])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with the compiled drivers")
    parser.add_argument("machine", help="the description of the machine, which goes above the tables")
    parser.add_argument("rounds", type=int)
    parser.add_argument("--redis-plus-plus", action="store_true", help="measure it too, and write the results")
    arguments = parser.parse_args()

    programs = arguments.programs.resolve()
    peers = Path(__file__).resolve().parent / "peers"
    in_cpp = {"floor": [programs / "peer_floor"],
              "fenced": [programs / "peer_redlease"],
              "unfenced": [programs / "peer_redlease", "unfenced"],
              "unawaited": [programs / "peer_redlease", "unawaited"]}
    if arguments.redis_plus_plus:
        in_cpp |= {way: [programs / "peer_redis_plus_plus", way] for way in ("try_lock", "lock")}
    in_other_languages = {"redis-py": [peers / "redis_py.py"],
                          "symfony": [peers / "symfony_lock.php"],
                          "redlock": [peers / "node.js", "redlock"],
                          "redis-semaphore": [peers / "node.js", "redis-semaphore"]}

    with ExitStack() as stack:
        server = start_server(stack)
        near = Comparison(stack, in_cpp | in_other_languages, lambda: server)
        near.measure_cycles_and_turns(arguments.rounds)
    text = f"{arguments.machine}\n\n{tables(near)}"
    if not arguments.redis_plus_plus:
        print(text, end="\n\n")
        print("redis-plus-plus was not measured, so docs/performance.md and docs/images/peers.svg are unchanged.")
        print("To include it, install it and run: scripts/bench peers --redis-plus-plus PREFIX")
        return

    # Whenever the proxy wakes up, it reads all its connections, from the oldest to the newest. So each library gets a proxy
    # of its own. Otherwise the server would be further away for the library that has connected last.
    with ExitStack() as stack:
        server = start_server(stack)
        far = Comparison(stack, in_cpp, lambda: start_delay(stack, programs / "peer_delay", server))
        far.measure_cycles_and_turns(arguments.rounds)

    # redis-plus-plus has a connection for each thread. Here the libraries share a proxy, so that its work for those
    # connections delays all of them, and not redis-plus-plus alone.
    with ExitStack() as stack:
        proxy = start_delay(stack, programs / "peer_delay", start_server(stack))
        threaded = Comparison(stack, {name: in_cpp[name] for name in ("floor", *WITH_THREADS)}, lambda: proxy)
        threaded.measure_threads(arguments.rounds)

    replace_section("performance.md", "peers", text)
    replace_section("performance.md", "far", f"{tables(far)}\n\n{threads_table(threaded)}")
    draw_picture(near)


main()
