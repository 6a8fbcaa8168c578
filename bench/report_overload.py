"""report_overload.py RESULTS_FOLDER: writes the overload benchmarks into docs/internals/benchmarks.md, with their picture."""
import math
import sys

from page import BLUE, Picture, number, replace_section, table
from results import Results

TOPOLOGIES = {"single": "one server", "cluster": "cluster", "quorum": "quorum"}
# One line is dashed, so that both stay visible where they coincide.
STROKES = {"blocking": f'stroke="{BLUE}" stroke-width="2"',
           "async": 'stroke="#d9700a" stroke-width="2" stroke-dasharray="6 4"'}
STALL_SECONDS = 2
SHADE = "#e4e8ec"

results = Results(sys.argv[1])


def result(scenario, topology, api, counter):
    return results.values(f"overload_{scenario}/{topology}/{api}", counter)[0]


def curve(scenario, topology, api):
    """The points in a label like `offered:granted 150:149 300:298`."""
    _, *points = result(scenario, topology, api, "label").split()
    return [tuple(map(float, point.split(":"))) for point in points]


def row(topology, api):
    def of(scenario, counter):
        return result(scenario, topology, api, counter)

    def total(counter):
        return of("recovery", counter) + of("goodput", counter)

    outcomes = [total(outcome) for outcome in ("acquired", "unavailable", "unknown")]
    return [f"{TOPOLOGIES[topology]}, {api}", f"**{of('recovery', 'ratio'):.2f}**",
            f"**{of('goodput', 'ratio'):.2f}** at {of('goodput', 'load_factor'):.1f} × {number(of('goodput', 'capacity'))}/s",
            f"**{total('lost_guards'):.0f}**",
            " / ".join(f"{count / sum(outcomes):.0%}" for count in outcomes),
            number(total("bytes_received") / total("offered"))]


def distant_row(topology):
    counts = (result("distant", topology, "async", counter) for counter in ("offered", "acquired", "unavailable", "unknown"))
    offered, acquired, refused, unknown = (f"{count:,.0f}" for count in counts)
    return [TOPOLOGIES[topology], offered, acquired, f"**{refused}**", f"**{unknown}**"]


def ticks(low, high, max_steps):
    """Round numbers from `low` or less to `high` or more."""
    magnitude = 10 ** math.floor(math.log10((high - low) / max_steps))
    step = next(magnitude * factor for factor in (1, 2, 5, 10) if magnitude * factor * max_steps >= high - low)
    return [step * n for n in range(math.floor(low / step), math.ceil(high / step) + 1)]


class LineChart:
    """A panel with a curve for each API. The vertical scale starts at zero."""
    WIDTH, HEIGHT = 370, 120

    def __init__(self, picture, position, curves):
        self.picture, self.curves = picture, curves
        self.left, self.top = position[0] + 42, position[1] + 16
        xs, ys = zip(*(point for points in curves.values() for point in points))
        self.x_ticks, self.y_ticks = ticks(min(0, *xs), max(xs), 7), ticks(0, max(4, *ys), 4)

    def x(self, value):
        return self.left + self.WIDTH * (value - self.x_ticks[0]) / (self.x_ticks[-1] - self.x_ticks[0])

    def y(self, value):
        return self.top + self.HEIGHT * (1 - value / self.y_ticks[-1])

    def shade(self, begin, end, label):
        self.picture.rect(self.x(begin), self.top, self.x(end) - self.x(begin), self.HEIGHT, SHADE)
        self.picture.text(self.x((begin + end) / 2), self.top + 15, label, 'text-anchor="middle"')

    def draw(self, x_label):
        for tick in self.y_ticks:
            self.picture.line([(self.left, self.y(tick)), (self.left + self.WIDTH, self.y(tick))], f'stroke="{SHADE}"')
            self.picture.text(self.left - 6, self.y(tick) + 4, f"{tick:,g}", 'text-anchor="end"')
        for tick in self.x_ticks:
            self.picture.text(self.x(tick), self.y(0) + 18, f"{tick:,g}", 'text-anchor="middle"')
        self.picture.text(self.left + self.WIDTH / 2, self.y(0) + 36, x_label, 'text-anchor="middle"')
        for api, points in self.curves.items():
            self.picture.line([(self.x(x), self.y(y)) for x, y in points], STROKES[api])


def draw_picture():
    picture = Picture("Grants a second at servers slowed on purpose (higher is better)", 2 * len(TOPOLOGIES), 204)
    for index, (api, stroke) in enumerate(STROKES.items()):
        x = 690 + 116 * index
        picture.line([(x, 24), (x + 26, 24)], stroke)
        picture.text(x + 32, 28, api)

    def chart(index, heading, scenario, topology):
        curves = {api: curve(scenario, topology, api) for api in STROKES}
        return LineChart(picture, picture.panel(index, f"{heading}, {TOPOLOGIES[topology]}"), curves)

    for index, topology in enumerate(TOPOLOGIES):
        recovery = chart(2 * index, "Recovery", "recovery", topology)
        recovery.shade(0, STALL_SECONDS, "stall")
        recovery.draw("seconds since the stall began")
        chart(2 * index + 1, "Goodput", "goodput", topology).draw("acquires offered a second")
    picture.save("overload.svg")


summary = table(["callers", "recovery", "goodput", "guards lost in both", "acquired / unavailable / unknown", "bytes sent per acquire"], [
    ["*goal*", "at least 0.9", "at least 0.7 at 5 × capacity", "0", "", ""],
    *(row(topology, api) for topology in TOPOLOGIES for api in STROKES),
])
distant = table(["healthy, 150 ms away", "tries", "acquired", "refused", "unknown"], [
    ["*goal*", "", "", "0", "0"],
    *(distant_row(topology) for topology in ("single", "quorum")),
])
draw_picture()
picture = "![Grants over time and over offered load](../images/overload.svg)"
replace_section("internals/benchmarks.md", "overload", f"{summary}\n\n{distant}\n\n{picture}")
