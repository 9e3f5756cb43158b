"""Draws figures over time as SVG, one panel below the other."""

import html

STYLE = """<style>
  text { font: 12px system-ui, sans-serif; fill: #1f2328 }
  .background { fill: #ffffff }
  line { stroke: #d0d7de }
  polyline { fill: none; stroke: #0969da; stroke-width: 2 }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 } .background { fill: #0d1117 } line { stroke: #30363d } polyline { stroke: #58a6ff }
  }
</style>"""
LEFT, WIDTH, PANEL, HEIGHT = 60, 620, 105, 65


def draw(panels: dict[str, list[float]], step_seconds: int) -> str:
    """Each panel has a title, and a value for the end of each step."""
    bottom = PANEL * len(panels)
    svg = ["<!-- Don't edit: tests/benchmark/service.py draws this chart. -->",
           f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {LEFT + WIDTH + 30} {bottom + 30}">', STYLE,
           '<rect class="background" width="100%" height="100%"/>']
    for number, (title, values) in enumerate(panels.items(), 1):
        floor, most = number * PANEL, max(values) or 1
        svg.append(f'<text x="{LEFT}" y="{floor - HEIGHT - 10}" font-weight="600">{html.escape(title)}</text>')
        for y, value in (floor, 0), (floor - HEIGHT, most):
            svg.append(f'<line x1="{LEFT}" x2="{LEFT + WIDTH}" y1="{y}" y2="{y}"/>')
            svg.append(f'<text x="{LEFT - 8}" y="{y + 4}" text-anchor="end">{value:,.0f}</text>')
        points = (f"{LEFT + WIDTH * step / len(values):.0f},{floor - HEIGHT * value / most:.0f}"
                  for step, value in enumerate(values, 1))
        svg.append(f'<polyline points="{" ".join(points)}"/>')
    seconds = step_seconds * max(map(len, panels.values()))
    for minute in range(0, seconds // 60 + 1, max(1, seconds // 600)):
        svg.append(f'<text x="{LEFT + WIDTH * minute * 60 / seconds:.0f}" y="{bottom + 20}" text-anchor="middle">'
                   f"{minute} min</text>")
    return "\n".join([*svg, "</svg>", ""])
