// Pointer, wheel and keys of the protocol view.

const CLICK_PIXELS = 4;  // a pointer that moves further drags

function listenToPointer(view, on) {
  const {canvas, diagram} = view;
  let drag = null;
  const itemAt = (event) => {
    const box = canvas.getBoundingClientRect();
    return diagram.itemAt(event.clientX - box.left, event.clientY - box.top);
  };
  on(canvas, "pointerdown", (event) => {
    drag = {x: event.clientX, y: event.clientY, far: 0};
    canvas.setPointerCapture(event.pointerId);
  });
  on(canvas, "pointermove", (event) => {
    if (!drag) {
      diagram.hovered = itemAt(event);
      canvas.style.cursor = diagram.hovered ? "pointer" : "grab";
      return;
    }
    const by = diagram.down ? event.clientY - drag.y : event.clientX - drag.x;
    drag = {x: event.clientX, y: event.clientY, far: drag.far + Math.abs(by)};
    if (drag.far > CLICK_PIXELS) view.move(-by / diagram.zoom);
  });
  on(canvas, "pointerup", (event) => {
    if (drag?.far <= CLICK_PIXELS) view.select(itemAt(event));
    drag = null;
  });
  on(canvas, "pointercancel", () => {
    drag = null;
  });
  on(canvas, "wheel", (event) => {
    // Without Ctrl, only sideways: the page itself scrolls up and down.
    if (!event.ctrlKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
    event.preventDefault();
    if (event.ctrlKey)
      view.zoom(-event.deltaY / 100);
    else
      view.move(event.deltaX / diagram.zoom);
  }, {passive: false});
}

function listenToStrip(view, on) {
  const {strip, scrubber, diagram} = view;
  const scrub = (event) =>
      view.goTo(scrubber.columnAt(event.clientX - strip.getBoundingClientRect().left) + diagram.columns / 2);
  on(strip, "pointerdown", (event) => {
    strip.setPointerCapture(event.pointerId);
    scrub(event);
  });
  on(strip, "pointermove", (event) => event.buttons && scrub(event));
}

export function listen(view, signal) {
  const on = (element, name, handler, options) => element.addEventListener(name, handler, {signal, ...options});
  listenToPointer(view, on);
  listenToStrip(view, on);
  const keys = {
    " ": () => view.pause(!view.paused),
    ArrowLeft: () => view.move(-view.diagram.columns / 4),
    ArrowRight: () => view.move(view.diagram.columns / 4),
    End: () => view.pause(false),
    "+": () => view.zoom(1),
    "-": () => view.zoom(-1),
    Escape: () => view.select(null),
  };
  on(document, "keydown", (event) => {
    if (event.target.closest("input, button, a, dialog") || event.ctrlKey || event.metaKey || !keys[event.key]) return;
    event.preventDefault();
    keys[event.key]();
  });
}
