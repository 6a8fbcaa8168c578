"""report.py RESULTS.json MACHINE: writes the results of redlease_bench into docs/performance.md and its picture."""
import sys
from statistics import median

from page import draw, duration, number, replace_section, table
from results import Results

results = Results(sys.argv[1])
values = results.values


def rate(value):
    return f"{number(value)}/s"


def compare(work, show, ours, baseline, theirs):
    ratios = [a / b for a, b in zip(ours, theirs)]
    spread = f" ({min(ratios):.2f}–{max(ratios):.2f})" if len(ratios) > 1 else ""
    return [work, show(median(ours)), baseline, show(median(theirs)), f"**{median(ratios):.2f}**{spread}"]


def panel(heading, show, bars):
    return heading, show, [(label, median(samples)) for label, samples in bars.items()]


cycle = {side: values("lone_cycle", side) for side in ("redlease", "replay", "plain lock")}
quorum = [{side: values(f"quorum_cycle/stopped:{n}", side) for side in ("redlease", "replay")} for n in range(3)]
renewal = {side: values(f"renewal_{side}", "cpu_per_renewal") for side in ("redlease", "pipelined")}
threads = {side: values(f"threads_{side}") for side in ("redlease", "replay")}
delayed = {side: values(f"delayed_{side.replace('-', '_')}") for side in ("redlease", "replay", "redis-semaphore")}
handoff = {side: values(f"handoff_{side.lower()}") for side in ("redlease", "BLPOP")}
grants = {servers: values(f"many_waiters/servers:{servers}") for servers in (1, 5)}
fairness = {servers: values(f"fairness/servers:{servers}") for servers in (1, 5)}
memory = {name: median(values("server_memory", name)) for name in ("bytes_per_name", "retention", "steady_bytes")}

columns = ["redlease", "baseline", "its result", "ratio"]
times = table(["time: lower is better", *columns], [
    compare("one cycle", duration, cycle["redlease"], "replay", cycle["replay"]),
    compare("one cycle", duration, cycle["redlease"], "plain lock", cycle["plain lock"]),
    compare("one cycle while a guard is held", duration, values("lone_cycle", "with guard"), "replay", cycle["replay"]),
    *(compare(f"one cycle, quorum of 5, {n} stopped", duration, sides["redlease"], "replay", sides["replay"])
      for n, sides in enumerate(quorum)),
    compare("CPU per renewal, 100,000 leases", duration, renewal["redlease"], "pipelined", renewal["pipelined"]),
])
rates = table(["rate: higher is better", *columns], [
    compare("cycles, 16 threads", rate, threads["redlease"], "replay, a connection each", threads["replay"]),
    *(compare("cycles, 256 callers, 1 ms delay", rate, delayed["redlease"], f"{side}, pipelined", delayed[side])
      for side in ("replay", "redis-semaphore")),
    *(compare("the same from one thread, `AsyncClient`", rate, values("delayed_async"), f"{side}, pipelined", delayed[side])
      for side in ("replay", "redis-semaphore")),
    compare("hand-offs, 32 processes", rate, handoff["redlease"], "`BLPOP` and `LPUSH`", handoff["BLPOP"]),
    compare("grants, quorum of 5, 200 waiters", rate, grants[5], "redlease, one server", grants[1]),
    compare("the same in 4 processes", rate, fairness[5], "redlease, one server", fairness[1]),
])
client = table(["in a busy client", "redlease"], [
    ["p99 of a cycle, 256 callers", duration(median(values("undelayed_redlease", "p99")))],
    ["the same with 1 ms delay", duration(median(values("delayed_redlease", "p99")))],
    ["waiters never served in 20 s, of 200 in 4 processes", "{:.0f} (quorum: {:.0f})".format(
        *(max(values(f"fairness/servers:{servers}", "never_served")) for servers in (1, 5)))],
    ["heap per lease, 100,000 leases", f"{median(values('renewal_redlease', 'bytes_per_lease')):.0f} bytes"],
    ["heap per asynchronous wait, 10,000 waits", f"{median(values('async_waits/10000', 'bytes_per_wait')):,.0f} bytes"],
    *([f"their {what}", "{:.0f} (one wait: {:.0f})".format(*(max(values(f"async_waits/{n}", counter)) for n in (10000, 1)))]
      for what, counter in (("threads", "library_threads"), ("connections", "connections"))),
    ["cancelling them all, until the queues are empty", duration(median(values("async_waits/10000", "real_time")))],
])
load = table(["load on the server", "redlease"], [
    ["requests per hand-off, worst of 2, 32 and 200 waiters", number(max(values("handoff_requests", "requests")))],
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
failed = {run["name"].split("/iterations")[0] for run in results.runs if run.get("failed")}
failures = ", ".join(f"{sum(values(name, 'failed')):,.0f} in `{name}`" for name in sorted(failed)) or "none"

replace_section("performance.md", "overview", f"""\
- Acquiring and releasing a free lease takes **{duration(median(cycle["redlease"]))}** at a local server.
- Keeping 100,000 leases takes **{median(renewal["redlease"]) * 100_000 / 10:.1%}** of a core in the client.
- With the server 1 ms away, one `Client` acquires and releases **{number(median(delayed["redlease"]))}** leases a second.
- A released name occupies **{memory["bytes_per_name"]:.0f} bytes** on the server for {memory["retention"] / 60:,.0f} minutes.""")
replace_section("performance.md", "figures",
                "\n\n".join([sys.argv[2], times, rates, semaphore, client, load, f"Failed calls and lost leases: {failures}."]))
draw("performance.svg", "What a lease costs: times (shorter is better) and rates (longer is better)", [
    panel("Time to acquire and release", duration, cycle),
    panel("Cycles a second, 16 threads", rate, threads),
    panel("The same at a quorum of 5", duration, quorum[0]),
    panel("Cycles a second, 256 callers, 1 ms delay", rate, {"redlease, async": values("delayed_async"), **delayed}),
    panel("The same with 2 of the 5 stopped", duration, quorum[2]),
    panel("Hand-offs a second, 32 processes", rate, handoff),
    panel("CPU time per renewal, 100,000 leases", duration, renewal),
    panel("Grants a second, 200 waiters", rate, {"redlease, quorum of 5": grants[5], "redlease, one server": grants[1]}),
])
