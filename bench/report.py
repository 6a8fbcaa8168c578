"""report.py RESULTS_FOLDER MACHINE: writes the results of redlease_bench into README and the docs, with their picture."""
import sys
from statistics import median

from page import draw, duration, number, replace_section, table
from results import Results

results = Results(sys.argv[1])
values = results.values


def rate(value):
    return f"{number(value)}/s"


def ratio(ours, theirs):
    """The median of the ratios of the single rounds, and their range. If the rounds disagree, only the range is given."""
    ratios = sorted(one / other for one, other in zip(ours, theirs, strict=True))
    middle = median(ratios)
    if len(ratios) == 1:
        return f"{middle:.2f} (one round)"
    spread = f"({ratios[0]:.2f}–{ratios[-1]:.2f})"
    agreeing = [each for each in ratios if abs(each / middle - 1) <= 0.1]
    if len(agreeing) < 0.7 * len(ratios):
        return f"varies {spread}"
    return f"**{middle:.2f}** {spread}"


def compare(work, show, ours, baseline, theirs):
    return [work, show(median(ours)), baseline, show(median(theirs)), ratio(ours, theirs)]


def panel(heading, show, bars):
    return heading, show, [(label, median(samples)) for label, samples in bars.items()]


def share_of_core(seconds_per_renewal):
    """The load of 100,000 leases with the default ttl, each of which is renewed every 10 s."""
    return f"{median(seconds_per_renewal) * 100_000 / 10:.0%}"


cycle = {side: values("lone_cycle", side) for side in ("redlease", "guard", "no fence", "replay", "plain lock")}
far = {side: values("lone_delayed_cycle", side) for side in ("guard", "plain lock")}
quorum = [{side: values(f"quorum_cycle/stopped:{n}", side) for side in ("redlease", "replay")} for n in range(3)]
renewal = {side: values(f"renewal_{side}", "cpu_per_renewal") for side in ("redlease", "pipelined")}
server_renewal = {side: values(f"renewal_{side}", "server_cpu_per_renewal") for side in ("redlease", "pipelined")}
threads = {side: values(f"threads_{side}") for side in ("redlease", "replay")}
FENCED, UNFENCED, PEER = "delayed_redlease/fenced:1", "delayed_redlease/fenced:0", "delayed_redis_semaphore"
delayed = {"redlease": values(FENCED), "redlease, async": values("delayed_async/fenced:1"),
           "redlease, no fence": values(UNFENCED), "redlease, async, no fence": values("delayed_async/fenced:0"),
           "redis-semaphore": values(PEER)}
per_core = {"redlease": values(FENCED, "per_server_core"), "redlease, no fence": values(UNFENCED, "per_server_core"),
            "redis-semaphore": values(PEER, "per_server_core")}
per_core_of_processes = {"redlease": values("processes_redlease/fenced:1", "per_server_core"),
                         "redlease, no fence": values("processes_redlease/fenced:0", "per_server_core"),
                         "plain lock": values("processes_plain_lock", "per_server_core")}
hand_over = {side: values(f"hand_over_{side.lower()}") for side in ("redlease", "BLPOP")}
grants = {servers: values(f"many_waiters/servers:{servers}") for servers in (1, 5)}
fairness = {servers: values(f"fairness/servers:{servers}") for servers in (1, 5)}
memory = {name: median(values("server_memory", name)) for name in ("bytes_per_name", "retention", "steady_bytes")}

throughput = table(["leases a second", "with a fence", "without", "redis-semaphore", "ratio with a fence", "ratio without"], [
    [label, *(number(median(each)) for each in (fenced, unfenced, peer)), ratio(fenced, peer), ratio(unfenced, peer)]
    for label, fenced, unfenced, peer in (
        ("one core of the server, 256 callers on one connection", *per_core.values()),
        ("one `Client`, 256 threads", delayed["redlease"], delayed["redlease, no fence"], delayed["redis-semaphore"]),
        ("one `AsyncClient`, 256 callers", delayed["redlease, async"], delayed["redlease, async, no fence"],
         delayed["redis-semaphore"]))
])
columns = ["redlease", "baseline", "its result", "ratio"]
times = table(["time: lower is better", *columns], [
    compare("one cycle without a fence", duration, cycle["no fence"], "plain lock", cycle["plain lock"]),
    compare("one cycle", duration, cycle["redlease"], "plain lock", cycle["plain lock"]),
    compare("one cycle", duration, cycle["redlease"], "replay", cycle["replay"]),
    compare("one cycle of a `LeaseGuard`", duration, cycle["guard"], "replay", cycle["replay"]),
    compare("a guard, 1 ms delay", duration, far["guard"], "plain lock", far["plain lock"]),
    compare("a guard of 100 names, 1 ms delay", duration, values("several_names", "100 names"), "a guard of one name",
            values("several_names", "one name")),
    *(compare(f"one cycle, quorum of 5, {n} stopped", duration, sides["redlease"], "replay", sides["replay"])
      for n, sides in enumerate(quorum)),
    compare("the client's CPU per renewal, 100,000 leases", duration, renewal["redlease"], "pipelined", renewal["pipelined"]),
    compare("the server's CPU for the same", duration, server_renewal["redlease"], "pipelined", server_renewal["pipelined"]),
])
rates = table(["rate: higher is better", *columns], [
    compare("cycles, 16 threads", rate, threads["redlease"], "replay, a connection each", threads["replay"]),
    compare("cycles, 256 threads, 1 ms delay", rate, delayed["redlease"], "replay, pipelined", values("delayed_replay")),
    compare("cycles for one core of the server, 32 processes", rate, per_core_of_processes["redlease"],
            "plain lock", per_core_of_processes["plain lock"]),
    compare("the same without a fence", rate, per_core_of_processes["redlease, no fence"],
            "plain lock", per_core_of_processes["plain lock"]),
    compare("hand-overs, 32 processes", rate, hand_over["redlease"], "`BLPOP` and `LPUSH`", hand_over["BLPOP"]),
    compare("grants, quorum of 5, 200 waiters", rate, grants[5], "redlease, one server", grants[1]),
    compare("the same in 4 processes", rate, fairness[5], "redlease, one server", fairness[1]),
])
client = table(["in a busy client", "redlease"], [
    ["p99 of a cycle, 256 callers", duration(median(values("undelayed_redlease", "p99")))],
    ["the same with 1 ms delay", duration(median(values(FENCED, "p99")))],
    ["waiters never served in 20 s, of 200 in 4 processes", "{:.0f} (quorum: {:.0f})".format(
        *(max(values(f"fairness/servers:{servers}", "never_served")) for servers in (1, 5)))],
    ["heap per lease, 100,000 leases", f"{median(values('renewal_redlease', 'bytes_per_lease')):.0f} bytes"],
    ["heap per asynchronous wait, 10,000 waits", f"{median(values('async_waits/10000', 'bytes_per_wait')):,.0f} bytes"],
    *([f"their {what}", "{:.0f} (one wait: {:.0f})".format(*(max(values(f"async_waits/{n}", counter)) for n in (10000, 1)))]
      for what, counter in (("threads", "library_threads"), ("connections", "connections"))),
    ["cancelling them all, until the queues are empty", duration(median(values("async_waits/10000", "real_time")))],
])
load = table(["load on the server", "redlease"], [
    ["requests per hand-over, worst of 2, 32 and 200 waiters", number(max(values("hand_over_requests", "requests")))],
    ["connections per server, 200 waiters", "{:.0f} (quorum: {:.0f})".format(
        *(max(values(f"many_waiters/servers:{servers}", "connections")) for servers in (1, 5)))],
    ["memory at 100 new names a second", f"{number(memory['steady_bytes'] / 1e6)} MB"],
])
semaphore = table(["semaphore: 64 clients, limit 8, 5 ms holds", "permits in use", "turns per client", "requests per turn"], [
    [label, f"{values(name, 'utilisation')[0]:.0%}", f"{values(name, 'min_turns')[0]:.0f}–{values(name, 'max_turns')[0]:.0f}",
     f"{values(name, 'requests')[0]:.2f}"]
    for label, name in (("redlease", "semaphore_redlease"), ("redis-semaphore", "semaphore_peer/node"),
                        ("symfony/semaphore", "semaphore_peer/php"))
])
tasks = {at_once: values(f"shares_tasks/at_once:{at_once}", "real_time") for at_once in (300, 10000)}
shares = table(["many holders and waiters", "redlease"], [
    ["10,000 tasks of 50 ms at a limit of 200, 300 at a time (2.5 s are the least)", duration(median(tasks[300]))],
    ["the same, all at once", f"{duration(median(tasks[10000]))}, ratio {ratio(tasks[10000], tasks[300])}"],
    ["turns of 50 and of 300 readers that read for 20 ms", " and ".join(
        rate(median(values(f"shares_readers/readers:{readers}"))) for readers in (50, 300))],
    ["readers that hold together, of 2,000", f"{values('shares_idle', 'holders')[0]:,.0f}"],
    ["the server's core while 1,000 writers wait for them", f"{values('shares_idle', 'server_cpu')[0]:.0%}"],
    ["what a renewal of one of them replicates", f"{values('shares_idle', 'renewal_bytes')[0]:.0f} bytes"],
])
failed = {run["name"].split("/iterations")[0] for run in results.runs if run.get("failed")}
failures = ", ".join(f"{sum(values(name, 'failed')):,.0f} in `{name}`" for name in sorted(failed)) or "none"

separate = {side: number(median(samples)) for side, samples in per_core_of_processes.items()}
shared = {side: number(median(samples)) for side, samples in per_core.items()}
costs = f"""\
- One core of the server handles {separate["redlease"]} leases a second from 32 processes, or {separate["redlease, no fence"]} without a fence.
  From 256 threads that share a connection, it handles {shared["redlease"]}, or {shared["redlease, no fence"]} without.
- Renewing 100,000 leases takes about {share_of_core(renewal["redlease"])} of a core in the client, and {share_of_core(server_renewal["redlease"])} in the server.
- A released name occupies {memory["bytes_per_name"]:.0f} bytes on the server for {memory["retention"] / 60:,.0f} minutes."""

for page in "performance.md", "../README.md":
    replace_section(page, "costs", costs)
replace_section("internals/benchmarks.md", "throughput", throughput)
replace_section("internals/benchmarks.md", "figures",
                "\n\n".join([sys.argv[2], times, rates, semaphore, shares, client, load, f"Failed calls and lost leases: {failures}."]))
draw("performance.svg", "What a lease costs: times (shorter is better) and rates (longer is better)", [
    panel("One core of the server, 256 callers on one connection", rate, per_core),
    panel("One core of the server, 32 processes", rate, per_core_of_processes),
    panel("Leases a second, 256 callers, 1 ms delay", rate, delayed),
    panel("Hand-overs a second, 32 processes", rate, hand_over),
    panel("Time of a cycle, Unix socket, one core", duration, {
        "redlease": cycle["redlease"], "redlease, no fence": cycle["no fence"], "plain lock": cycle["plain lock"]}),
    panel("Time of a cycle with a quorum of 5 servers", duration, quorum[0]),
    panel("The client's CPU time per renewal, 100,000 leases", duration, renewal),
    panel("The server's CPU time per renewal, 100,000 leases", duration, server_renewal),
])
