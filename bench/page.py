"""Writes measured figures into the pages: numbers, tables and bar charts."""
import html
import math
import re
from pathlib import Path

DOCS = Path(__file__).resolve().parent.parent / "docs"


def number(value):
    """Three significant digits."""
    value = float(f"{value:.3g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:#.3g}"


def duration(seconds):
    scale, unit = (1e6, "µs") if seconds < 1e-3 else (1e3, "ms") if seconds < 1 else (1, "s")
    return f"{number(seconds * scale)} {unit}"


def table(header, rows):
    return "\n".join(f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows])


def replace_section(page, name, text):
    """Replaces what stands between the comments `name: ...` and `end of name`, and prints it."""
    print(text, end="\n\n")
    path = DOCS / page
    pattern = re.compile(f"(<!-- {name}: .*?-->).*(<!-- end of {name} -->)", re.DOTALL)
    content, count = pattern.subn(lambda match: f"{match[1]}\n\n{text}\n\n{match[2]}", path.read_text("utf-8"))
    if count != 1:
        raise SystemExit(f"{path} has no section '{name}'")
    path.write_text(content, "utf-8")


def draw(file, title, panels):
    """Panels are (heading, format, [(label, value)]), in two columns. Each has a linear scale from zero."""
    panel_height = 42 + 22 * max(len(bars) for _, _, bars in panels)
    height = 44 + panel_height * math.ceil(len(panels) / 2)
    svg = [f'<svg xmlns="http://www.w3.org/2000/svg" role="img" viewBox="0 0 920 {height}" width="920" '
           f'height="{height}" font-family="sans-serif" font-size="13" fill="#1b1f24">',
           f"<title>{title}</title>", '<rect width="100%" height="100%" fill="#fff"/>']

    def text(x, y, content, style=""):
        svg.append(f'<text x="{x:.0f}" y="{y}" {style}>{html.escape(content)}</text>')

    text(16, 28, title, 'font-size="17" font-weight="bold"')
    for index, (heading, show, bars) in enumerate(panels):
        x, y = 16 + 456 * (index % 2), 64 + panel_height * (index // 2)
        text(x, y, heading, 'font-weight="bold"')
        largest = max(value for _, value in bars)
        for label, value in bars:
            y += 22
            width = max(1, 195 * value / largest)
            color = "#0b62c4" if label.startswith("redlease") else "#a4adb8"
            text(x, y, label)
            svg.append(f'<rect x="{x + 160}" y="{y - 12}" width="{width:.1f}" height="15" fill="{color}"/>')
            text(x + 166 + width, y, show(value))
    (DOCS / file).write_text("\n".join([*svg, "</svg>\n"]), "utf-8")
