// The light and the dark theme. The page follows the system, unless the reader has chosen the other one.

import {el} from "./dom.js";
import {t} from "./translation.js";

const THEME = "fila-theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const isDark = () => (localStorage.getItem(THEME) ?? (prefersDark.matches ? "dark" : "light")) === "dark";
let redraw = () => {};

function applyTheme() {
  document.documentElement.dataset.theme = isDark() ? "dark" : "light";
  redraw();
}

export function switchTheme() {
  const wanted = isDark() ? "light" : "dark";
  // What the system wants needs no setting, so the page follows the system again.
  if (wanted === (prefersDark.matches ? "dark" : "light"))
    localStorage.removeItem(THEME);
  else
    localStorage.setItem(THEME, wanted);
  applyTheme();
}

// Applies the theme, and calls `onChange` now and after each change.
/** @type {(onChange: () => void) => void} */
export function watchTheme(onChange) {
  redraw = onChange;
  prefersDark.addEventListener("change", applyTheme);
  applyTheme();
}

/** @type {(title?: string) => Content} */
export const themeButton = (title) => el("button",
    {class: "theme", onclick: switchTheme, "aria-label": t(isDark() ? "Light theme" : "Dark theme"), title},
    isDark() ? "☀" : "☾");
