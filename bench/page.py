"""Writes measured figures into the pages: numbers, tables and charts."""
import html
import math
import re
import shutil
import subprocess
from pathlib import Path

DOCS = Path(__file__).resolve().parent.parent / "docs"
BLUE, GREY = "#0b62c4", "#a4adb8"


class LowerBound(float):
    """A time whose measurement was cut short. The true time is at least as long."""


def number(value):
    """Three significant digits."""
    value = float(f"{value:.3g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:#.3g}"


def duration(seconds):
    scale, unit = (1e6, "µs") if seconds < 1e-3 else (1e3, "ms") if seconds < 1 else (1, "s")
    sign = "≥ " if isinstance(seconds, LowerBound) else ""
    return f"{sign}{number(seconds * scale)} {unit}"


def table(header, rows):
    return "\n".join(f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows])


def measured_commit():
    """Returns a sentence that names the commit which is checked out, and says if the measured code differs from it."""
    def git(*arguments):
        return subprocess.run(["git", "-C", DOCS.parent, *arguments], capture_output=True, text=True).stdout.strip()

    commit = git("rev-parse", "--short=8", "HEAD") if shutil.which("git") else ""
    if not commit:
        return "These figures were measured outside of a Git checkout."
    changes = ", with local changes" if git("status", "--porcelain", "include", "src", "bench") else ""
    return f"These figures are from commit {commit}{changes}."


def replace_section(page, name, text):
    """Replaces the text between the comments `name: ...` and `end of name`, adds the commit, and prints the result."""
    text += "\n\n" + measured_commit()
    print(text, end="\n\n")
    path = DOCS / page
    pattern = re.compile(f"(<!-- {name}: .*?-->).*(<!-- end of {name} -->)", re.DOTALL)
    content, count = pattern.subn(lambda match: f"{match[1]}\n\n{text}\n\n{match[2]}", path.read_text("utf-8"))
    if count != 1:
        raise SystemExit(f"{path} has no section '{name}'")
    path.write_text(content, "utf-8")


class Picture:
    """An SVG of panels in two columns. Its own white background keeps it legible on a dark page."""

    def __init__(self, title, panel_count, panel_height):
        self.panel_height = panel_height
        height = 44 + panel_height * math.ceil(panel_count / 2)
        self.elements = [f'<svg xmlns="http://www.w3.org/2000/svg" role="img" viewBox="0 0 920 {height}" width="920" '
                         f'height="{height}" font-family="sans-serif" font-size="13" fill="#1b1f24">',
                         f"<title>{title}</title>", '<rect width="100%" height="100%" fill="#fff"/>']
        self.text(16, 28, title, 'font-size="17" font-weight="bold"')

    def panel(self, index, heading):
        """Writes a panel's heading, and returns its position."""
        x, y = 16 + 456 * (index % 2), 64 + self.panel_height * (index // 2)
        self.text(x, y, heading, 'font-weight="bold"')
        return x, y

    def text(self, x, y, content, style=""):
        self.elements.append(f'<text x="{x:.0f}" y="{y:.0f}" {style}>{html.escape(content)}</text>')

    def rect(self, x, y, width, height, color):
        self.elements.append(f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="{height:.0f}" fill="{color}"/>')

    def bar(self, x, y, width, label, figure):
        """Draws a bar with its figure behind it. The label decides only the colour."""
        width = max(1, width)
        self.rect(x, y - 12, width, 15, BLUE if label.startswith("redlease") else GREY)
        self.text(x + 6 + width, y, figure)

    def line(self, points, style):
        coordinates = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
        self.elements.append(f'<polyline points="{coordinates}" fill="none" {style}/>')

    def save(self, file):
        (DOCS / "images" / file).write_text("\n".join([*self.elements, "</svg>\n"]), "utf-8")


def draw(file, title, panels):
    """Bar charts. Panels are (heading, format, [(label, value)]). Each has a linear scale from zero."""
    picture = Picture(title, len(panels), 42 + 22 * max(len(bars) for _, _, bars in panels))
    for index, (heading, show, bars) in enumerate(panels):
        x, y = picture.panel(index, heading)
        largest = max(value for _, value in bars)
        for label, value in bars:
            y += 22
            picture.text(x, y, label)
            picture.bar(x + 175, y, 180 * value / largest, label, show(value))
    picture.save(file)


def draw_rows(file, title, labels, columns, notes):
    """A table of bars, with a row for each label, and lines of notes below it. Its three columns are (heading, hint, format,
    values). Each has a linear scale from zero."""
    top = 98
    picture = Picture(title, 1, 56 + 22 * (len(labels) + len(notes)))
    for row, label in enumerate(labels):
        picture.text(16, top + 22 * row, label)
    for column, (heading, hint, show, values) in enumerate(columns):
        x = 285 + 212 * column
        picture.text(x, top - 42, heading, 'font-weight="bold"')
        picture.text(x, top - 25, hint)
        for row, (label, value) in enumerate(zip(labels, values, strict=True)):
            picture.bar(x, top + 22 * row, 135 * value / max(values), label, show(value))
    for row, note in enumerate(notes, start=len(labels)):
        picture.text(16, top + 10 + 22 * row, note)
    picture.save(file)
