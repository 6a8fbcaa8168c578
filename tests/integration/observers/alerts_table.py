"""Tests docs/alerts.yml against a table of scenarios, which combine kinds of failure with how often a service makes calls.

Each row simulates one service for some hours, and records the numbers that its Metrics would show. promtool then evaluates the
alerting rules over these series. failure_streak_test.cpp checks that the real Metrics counts in the same way.
"""
import collections
import json
import pathlib
import re
import subprocess
import sys
import tempfile

DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs"

# All times are in seconds.
MINUTE = 60
HOUR = 3600
SCRAPE_INTERVAL = 30
# A lasting failure goes from BEGIN to END. Every caller makes a call at both of these times.
BEGIN = HOUR + 10
END = BEGIN + 2 * HOUR
LAST_SCRAPE = 3 * HOUR + 20 * MINUTE
# An alert must fire this soon after the second call that has failed, and must end this soon after calls work again. A
# critical alert must also end this soon after the last failure if no call follows.
SOON = 5 * MINUTE

PAUSE_BETWEEN_CALLS = {
    "ten calls a second": 0.1,
    "a call a minute": MINUTE,
    "a call in 150 s": 150,
    "a call in five minutes": 5 * MINUTE,
    "a call an hour": HOUR,
}
RARE_CALLERS = {rate: pause for rate, pause in PAUSE_BETWEEN_CALLS.items() if pause >= MINUTE}


class Streak:
    """A run of failures without a success in between. It models the library's class FailureStreak."""

    def __init__(self):
        self.end()

    def end(self):
        self.first = None
        self.latest = None
        self.calls = 0

    def add_failure(self, time):
        if self.first is None:
            self.first = time
        self.latest = time

    def length(self):
        return 0 if self.first is None else int(self.latest - self.first)


class Process:
    """Models the Metrics of one process. Each method records something that can happen to the process."""

    def __init__(self):
        self.calls = collections.Counter()
        self.attempt_streak = Streak()
        self.wait_streak = Streak()
        self.connect_streak = Streak()
        self.is_waiting = False
        self.is_leading = False

    def works(self, time):
        self.finds_it_busy(time)
        self.calls["acquired"] += 1
        self.wait_streak.end()
        self.is_waiting = False

    def finds_it_busy(self, _):
        self.attempt_streak.end()
        self.connect_streak.end()

    def is_refused(self, time, outcome="unavailable"):
        self.attempt_streak.add_failure(time)
        self.attempt_streak.calls += 1
        self.calls[outcome] += 1
        self.is_waiting = False

    def gets_no_reply(self, time):
        self.is_refused(time, "unknown")

    def cannot_connect(self, time):
        self.connect_streak.add_failure(time)
        self.is_refused(time)

    def works_without_one_server(self, time):
        self.connect_streak.add_failure(time)
        self.calls["acquired"] += 1

    def times_out(self, time, outcome="wait_timed_out"):
        self.finds_it_busy(time)
        self.calls[outcome] += 1
        self.wait_streak.add_failure(time)

    def stops_its_wait(self, time):
        self.times_out(time, "cancelled")

    def stands_by(self, time):
        self.finds_it_busy(time)
        self.is_waiting = True

    def ends_a_standby_wait(self, time):
        self.finds_it_busy(time)
        self.calls["busy"] += 1

    def is_refused_and_waits_on(self, time):
        self.attempt_streak.add_failure(time)
        self.is_waiting = True

    def leads(self, time):
        self.works(time)
        self.is_leading = True

    def loses_the_lead(self, _):
        self.is_leading = False

    def scrape(self):
        """Returns the value of each series, by its name and its labels."""
        shows_streak = self.attempt_streak.calls >= 2 or self.is_waiting
        group = 'group="leader"'
        values = {
            ("leases_held", group): int(self.is_leading),
            ("unknown_outcomes_total", group): self.calls["unknown"],
            ("acquires_failing_seconds", group): self.attempt_streak.length() if shows_streak else 0,
            ("waits_failing_seconds", group): self.wait_streak.length(),
            ("wait_duration_seconds_count", group): self.calls.total(),
            ("server_failing_seconds", 'server="db"'): self.connect_streak.length(),
        }
        for outcome in ["acquired", "wait_timed_out", "unknown", "unavailable", "cancelled"]:
            values["acquire_calls_total", f'{group}, outcome="{outcome}"'] = self.calls[outcome]
        return values


# The life of a process is a list of events. Each event is a time and the method of Process to call then. An event with EXIT in
# place of a method ends the process.
EXIT = None


def every(pause, method, start, stop):
    """Returns an event every `pause` seconds, from `start` until just before `stop`. The times are aligned to BEGIN."""
    first = int((start - BEGIN) // pause)
    last = int((stop - BEGIN) // pause)
    times = (round(BEGIN + i * pause, 1) for i in range(first, last + 2))
    return [(time, method) for time in times if start <= time < stop]


def outage(pause, failure, start=BEGIN, stop=END, otherwise=Process.works):
    """Returns the events of a process that calls every `pause` seconds, and meets `failure` from `start` to `stop`."""
    return every(pause, otherwise, 0, start) + every(pause, failure, start, stop) + every(pause, otherwise, stop, LAST_SCRAPE)


def since(start, life):
    return [(time, method) for time, method in life if time >= start]


def until(stop, life):
    return [(time, method) for time, method in life if time < stop]


def one_in(n, failure):
    """Returns the events of a process that makes ten calls a second. From BEGIN to END, every nth call fails."""
    life = outage(0.1, failure)
    return [(time, method if i % n == 0 else Process.works) for i, (time, method) in enumerate(life)]


# A row is one scenario. Its `alerts` must fire, and all others must stay silent. None may fire before `second_call`, the time of
# the second failed call, and all must fire within `delay` after it.
# If `calls_again` is false, no call works after the failure, so only the critical alerts must end.
Row = collections.namedtuple("Row", "name lives alerts second_call delay calls_again", defaults=[[], BEGIN, SOON, True])

CRITICAL = ["LeaseAcquiresFail", "LeaseWaitsTimeOut"]
ACQUIRE_ALERTS = ["LeaseAcquiresFail", "LeaseLastAcquiresFailed"]
WAIT_ALERTS = ["LeaseWaitsTimeOut", "LeaseLastWaitsTimedOut"]


def warnings_of(alerts):
    return [alert for alert in alerts if alert not in CRITICAL]


def failing_rows():
    failures = [
        ("the server is down", Process.cannot_connect, [*ACQUIRE_ALERTS, "LeaseServerAway"]),
        ("the server is full", Process.is_refused, ACQUIRE_ALERTS),
        ("the server does not reply", Process.gets_no_reply, ACQUIRE_ALERTS),
        ("one server of a quorum is down", Process.works_without_one_server, ["LeaseServerAway"]),
        ("the holder hangs, and waits time out", Process.times_out, WAIT_ALERTS),
        ("the holder hangs, and callers stop their waits", Process.stops_its_wait, WAIT_ALERTS),
    ]
    for name, failure, alerts in failures:
        for rate, pause in PAUSE_BETWEEN_CALLS.items():
            life = outage(pause, failure)
            row = Row(f"{name}: {rate}", [life], alerts if pause <= MINUTE else warnings_of(alerts), BEGIN + pause)
            if failure is Process.gets_no_reply and pause <= MINUTE:
                # For frequent callers, LeaseOutcomesUnknown fires as well, to name the cause. It takes longer than the other
                # alert.
                row = row._replace(alerts=[*alerts, "LeaseOutcomesUnknown"], delay=8 * MINUTE)
            yield row
            yield row._replace(name=f"{name} from the first call on: {rate}", lives=[since(BEGIN, life)])

    standby = outage(2, Process.is_refused_and_waits_on, otherwise=Process.stands_by)
    yield Row("the attempts of a wait without a limit fail", [standby], ACQUIRE_ALERTS)
    yield Row("they fail from the first one on", [since(BEGIN, standby)], ACQUIRE_ALERTS)
    yield Row("a tenth of the calls fail", [one_in(10, Process.is_refused)], ["LeaseAcquiresFail"])
    yield Row("a tenth of the waits time out", [one_in(10, Process.times_out)], ["LeaseWaitsTimeOut"])
    yield Row("a rare caller fails beside a busy process that works",
              [outage(HOUR, Process.is_refused), outage(0.1, Process.works)], ["LeaseLastAcquiresFailed"], BEGIN + HOUR)
    yield Row("the waits of a rare caller time out beside a process that never calls",
              [outage(HOUR, Process.times_out), [(0, Process.loses_the_lead)]], ["LeaseLastWaitsTimedOut"], BEGIN + HOUR)


def rows_without_a_later_call():
    """Yields scenarios in which a process never learns that the failure is over."""
    for row in failing_rows():
        yield row._replace(name=f"{row.name}, and no call follows", lives=[until(END, life) for life in row.lives], calls_again=False)

    second_call = BEGIN + 65
    standby = every(5, Process.ends_a_standby_wait, 0, LAST_SCRAPE)
    for name, failure, others, warning in [
        ("two calls are refused", Process.is_refused, [], "LeaseLastAcquiresFailed"),
        ("two waits time out", Process.times_out, [], "LeaseLastWaitsTimedOut"),
        ("two waits time out in a process that also stands by", Process.times_out, standby, "LeaseLastWaitsTimedOut"),
    ]:
        life = sorted([(0, Process.works), (BEGIN, failure), (second_call, failure), *others], key=lambda event: event[0])
        yield Row(name, [life], [warning], second_call, calls_again=False)


def healthy_rows():
    for failure in [Process.cannot_connect, Process.gets_no_reply, Process.times_out]:
        for rate, pause in RARE_CALLERS.items():
            life = outage(pause, failure, stop=BEGIN + 1)
            yield Row(f"one call {failure.__name__}: {rate}", [life])
            yield Row(f"only the first call {failure.__name__}: {rate}", [since(BEGIN, life)])
        for seconds in [2, 25]:
            life = outage(0.1, failure, stop=BEGIN + seconds)
            yield Row(f"in a restart of {seconds} s, each call {failure.__name__}", [life])
            yield Row(f"no call follows a restart of {seconds} s, in which each call {failure.__name__}", [until(BEGIN + seconds, life)])

    long_call = every(2, Process.is_refused_and_waits_on, BEGIN, BEGIN + 90) + [(BEGIN + 90, Process.is_refused)]
    yield Row("one call tries for 90 s and fails", [long_call])
    yield Row("the same replica wins an hourly task each time",
              [every(HOUR, Process.works, 0, LAST_SCRAPE), every(HOUR, Process.times_out, 0, LAST_SCRAPE)])
    yield Row("one call in 200 fails", [one_in(200, Process.is_refused)])

    for rate, pause in PAUSE_BETWEEN_CALLS.items():
        life = outage(pause, Process.works)
        # An old process may stop a wait when it shuts down, and the server may refuse the first call of a new one.
        old = [until(time, life) + [(time, Process.stops_its_wait), (time + MINUTE, EXIT)] for time in [BEGIN, BEGIN + MINUTE]]
        new = [[(time, Process.cannot_connect)] + since(time + 1, life) for time in [BEGIN, BEGIN + MINUTE]]
        yield Row(f"a rolling restart: {rate}", old + new)


def leader_rows():
    """Yields the scenarios of leader election, which also test the alerting rule in docs/cookbook/leader.md."""
    leader = [(0, Process.leads)]
    standby = every(2, Process.stands_by, 0, LAST_SCRAPE)
    yield Row("a leader with standbys", [leader, standby, standby])

    in_restart = outage(2, Process.is_refused_and_waits_on, stop=BEGIN + 25, otherwise=Process.stands_by)
    yield Row("a leader with standbys, and a short restart of the server", [leader, in_restart, in_restart])

    successor = until(BEGIN + 30, standby) + [(BEGIN + 30, Process.leads)]
    yield Row("a leader with standbys in a rolling restart", [leader + [(BEGIN, EXIT)], successor, since(BEGIN + MINUTE, standby)])

    yield Row("all replicas have ended", [leader + [(BEGIN, EXIT)], [(END, Process.leads)]], ["NobodyLeads"])

    deposed = leader + [(BEGIN, Process.loses_the_lead)] + every(2, Process.stands_by, BEGIN, END) + [(END, Process.leads)]
    yield Row("all replicas stand by for a lease that somebody else holds", [deposed, standby], ["NobodyLeads"])


def input_series(job, instance, life):
    """Simulates one process, and returns its scraped series in promtool's format.

    The series begin at the process's first event, since the library exports those of a group or a server only after its first use.
    """
    process = Process()
    events = collections.deque(life)
    samples = {series: [] for series in process.scrape()}
    for now in range(0, LAST_SCRAPE + 1, SCRAPE_INTERVAL):
        while events and events[0][0] <= now and events[0][1] is not EXIT:
            time, method = events.popleft()
            method(process, time)
        has_started = life[0][0] <= now
        has_exited = bool(events) and events[0][0] <= now
        for series, value in process.scrape().items():
            if has_exited:
                samples[series].append("stale")
            else:
                samples[series].append(str(value) if has_started else "_")
    return [{"series": f'redlease_{name}{{job="{job}", instance="{instance}", {labels}}}', "values": " ".join(values)}
            for (name, labels), values in samples.items()]


def expect(row, selector, start, stop, alerts):
    """Returns a promtool check that exactly these alerts fire from `start` to `stop`, each without a break."""
    # The range begins between two evaluations, since versions of Prometheus differ in whether it includes its first instant.
    first = -int(-start // SCRAPE_INTERVAL)
    last = int(stop // SCRAPE_INTERVAL)
    evaluations = last - first + 1
    window = f"{evaluations * SCRAPE_INTERVAL - 1}s"
    return {
        # The PromQL comment at the end of the expression makes promtool print the row's name if the test fails.
        "expr": f'sum by (alertname) (count_over_time(ALERTS{{alertstate="firing"{selector}}}[{window}]))  # {row.name}',
        "eval_time": f"{last * SCRAPE_INTERVAL}s",
        "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": evaluations} for alert in alerts],
    }


def expectations(row, selector):
    if not row.alerts:
        return [expect(row, selector, 0, LAST_SCRAPE, [])]
    must_end = selector if row.calls_again else f'{selector}, severity="critical"'
    return [
        expect(row, selector, 0, row.second_call - 1, []),
        expect(row, selector, row.second_call + row.delay, END, row.alerts),
        expect(row, must_end, END + SOON, LAST_SCRAPE, []),
    ]


def series_of(row, job):
    return [series for instance, life in enumerate(row.lives) for series in input_series(job, instance, life)]


def main():
    # Most rows share one promtool test, each under its own `job` label, because separate tests would take minutes.
    rows = [*failing_rows(), *rows_without_a_later_call(), *healthy_rows()]
    tests = [{
        "input_series": [series for job, row in enumerate(rows) for series in series_of(row, job)],
        "promql_expr_test": [check for job, row in enumerate(rows) for check in expectations(row, f', job="{job}"')],
    }]
    # The rule from leader.md selects the job "billing" and the group "leader", which Process.scrape() uses too.
    tests += [{"input_series": series_of(row, "billing"), "promql_expr_test": expectations(row, "")} for row in leader_rows()]
    for test in tests:
        test["interval"] = f"{SCRAPE_INTERVAL}s"

    leader_rule = re.search(r"```yaml\n(.*?)```", (DOCS / "cookbook/leader.md").read_text(), re.DOTALL).group(1)
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "leader.yml").write_text(leader_rule)
        (folder / "table.yml").write_text(json.dumps({
            "rule_files": [str(DOCS / "alerts.yml"), "leader.yml"],
            "evaluation_interval": f"{SCRAPE_INTERVAL}s",
            "tests": tests,
        }))
        sys.exit(subprocess.run(["promtool", "test", "rules", folder / "table.yml"]).returncode)


main()
