// Returns the texts, tooltips and labels of the sandbox's page that are in English although they have a translation.
// The argument lists the texts in the diagram. The values of an event's fields are not translated.

return import("/sandbox/diagram_pt.js").then(({DIAGRAM_IN_PORTUGUESE: {texts}}) => {
  const patternOf = (text) => new RegExp(`^${text.trim().replace(/[.+?()]/g, "\\$&").replace(/{\w+}/g, ".+")}$`);
  const english = [...texts].filter(([text, translated]) => text !== translated).map(([text]) => patternOf(text));
  const shown = [...document.querySelectorAll("body :not(dd)")].flatMap(
      (one) => [one.title, one.ariaLabel, ...[...one.childNodes].map((child) => child.data)]);
  return [...shown, ...arguments[0]].filter((text) => text && english.some((pattern) => pattern.test(text.trim())));
});
