// Returns the parts of the sandbox's page that need scrolling, stick out of their frame, or overlap another part.

const PARTS = "#bar > *, .bench :is(button, canvas, h2, a, .log), .controls small, .tour button, .look, .told";
const box = (one) => one.getBoundingClientRect();
const parts = [...document.querySelectorAll(PARTS)].filter((one) => one.checkVisibility());
const sticksOut = (one, frame) => box(one).bottom > frame.bottom || box(one).right > frame.right;
const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
const isWrong = (one) => sticksOut(one, {bottom: innerHeight, right: innerWidth}) ||
    sticksOut(one, box(one.closest(".tour, .card, .row, body"))) ||
    parts.some((other) => other !== one && overlap(box(one), box(other)));
const scrolls = (one) => one.scrollHeight > one.clientHeight || one.scrollWidth > one.clientWidth;
return [...parts.filter(isWrong), ...[...document.querySelectorAll("html, .tour")].filter(scrolls)].map(
    (one) => `${one.tagName}.${one.className} ${one.innerText.slice(0, 30)}`);
