// The colors of the style sheet, for canvases. They change with the theme.

const NAMES = [
  "ink", "soft", "line", "paper", "accent", "bad", "election", "commit", "mutex", "clock", "routing", "members",
  "heartbeat"
];
let theme;
let colors = {};

export function palette() {
  const now = document.documentElement.dataset.theme;
  if (theme !== now) {
    theme = now;
    const probe = document.body.appendChild(document.createElement("i"));
    colors = Object.fromEntries(NAMES.map((name) => {
      probe.style.color = `var(--${name})`;
      return [name, getComputedStyle(probe).color];
    }));
    probe.remove();
  }
  return colors;
}

// Fits a canvas to its place on the screen, sharp on every display. Returns its context and size in CSS pixels.
export function fit(canvas) {
  const {clientWidth: width, clientHeight: height} = canvas;
  const scale = devicePixelRatio || 1;
  if (canvas.width !== Math.round(width * scale) || canvas.height !== Math.round(height * scale)) {
    canvas.width = Math.round(width * scale);
    canvas.height = Math.round(height * scale);
  }
  const context = canvas.getContext("2d");
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
  return {context, width, height};
}
