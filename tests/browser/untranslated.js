// Finds the English texts in the source of the protocol view. Returns those without a translation, those whose
// translation has other {names}, and how many texts there are.

const NO_TEXTS = /\/(api|dom|format|gestures|node_source)\.js$/;  // nothing from these is shown as words
const NOT_SHOWN = /^\s*\/\/.*|\s\/\/ .*|^export const protocol =[^]*|=== "[^"]*"|(const FONT|match(Media|All)).*/gm;
const LITERAL = /(\bt\()?("(?:[^"\\\n]|\\.)*")/g;
const PROSE = /^[A-Z][a-z]|[a-z}] | [a-z{]/;

async function textsInSource() {
  const [paths, texts] = [new Set(["/protocol/protocol.js", "/base/theme.js"]), []];
  for (const path of paths) {
    if (NO_TEXTS.test(path)) continue;
    const source = (await (await fetch(path)).text()).replace(NOT_SHOWN, "").replace(/" \+\s+"/g, "");
    for (const [, other] of source.matchAll(/from "(\..+)"/g))
      paths.add(new URL(other, location.origin + path).pathname);
    for (const [, isTranslated, literal] of source.matchAll(LITERAL))
      if (isTranslated || PROSE.test(JSON.parse(literal))) texts.push(JSON.parse(literal));
  }
  return texts;
}

return (async () => {
  const {EVENTS} = await import("/protocol/meanings.js");
  const {texts} = (await import("/sandbox/diagram_pt.js")).DIAGRAM_IN_PORTUGUESE;
  const english = [...await textsInSource(), ...Object.values(EVENTS).map(([, , did]) => did), ...arguments[0]];
  const names = (text) => String(text.match(/{\w+}/g)?.sort());
  const wrong = english.filter((text) => text && (!texts.has(text) || names(text) !== names(texts.get(text))));
  return [wrong, english.length];
})();
