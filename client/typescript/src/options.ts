// No option or argument is ignored in silence. What any release has accepted gets a warning, unless it loses tasks.
// The rest is refused.

/** A test for a value, and what it must be. A `tolerated` value that fails is used all the same, with a warning. */
export type Rule = readonly [holds: (value: unknown) => boolean, wanted: string, tolerated?: boolean];
/** Logs each problem once. */
export type Complain = (problem: string) => void;

export const tolerated = ([holds, wanted]: Rule): Rule => [holds, wanted, true];
export const CHECKED_LATER: Rule = [() => true, ""];
export const TEXT: Rule = [(value) => typeof value === "string", "a string"];
export const FLAG: Rule = tolerated([(value) => typeof value === "boolean", "true or false"]);
export const FUNCTION: Rule = [(value) => typeof value === "function", "a function"];
export const SIGNAL: Rule = [(value) => typeof Object(value).addEventListener === "function", "an AbortSignal"];
export const TIME: Rule = [(value) => typeof value === "number" && !Number.isNaN(value), "a number of milliseconds"];

export const oneOf = (...words: string[]): Rule => [(value) => words.includes(value as string), `one of "${words.join('", "')}"`];
export const countFrom = (least: number): Rule => [(value) => Number.isInteger(value) && Number(value) >= least, `a whole number, at least ${least}`];
export const timeFrom = (least: number, most = Infinity): Rule => [(value) => typeof value === "number" && value >= least && value <= most,
  `a number of milliseconds, ${most < Infinity ? `from ${least} to ${most}` : `at least ${least}`}`];

const isGiven = (value: unknown): boolean => value !== undefined && value !== null;
export const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1);
/** Written with braces, in any realm. */
export const isPlain = (value: unknown): boolean => tagOf(value) === "Object" && !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);

/** The values that are given, inherited ones too. False means none, as in `isLate && {delay}`. */
export function valuesOf(owner: string, options: unknown, names: string[], complain: Complain): Record<string, unknown> {
  const values: Record<string, unknown> = {}, all = Object(options);
  if (!isGiven(options) || options === false) return values;
  let inherited = isPlain(options) ? [] : names.filter((name) => name in all);
  if (tagOf(options) !== "Object" && (Symbol.iterator in all || !inherited.length)) {
    complain(`${owner} takes its options as an object, not as ${tagOf(options)}; it has ${names.join(", ")}`);
    inherited = [];
  }
  for (const name of Object.keys(all).concat(inherited)) if (isGiven(all[name])) values[name] = all[name];
  return values;
}

export function unknownOption(owner: string, name: string, known: object): TypeError {
  return new TypeError(`${owner} has no option ${name}; it has ${Object.keys(known).join(", ")}`);
}

/** Returns a copy without null and undefined, which mean the default. */
export function checked<Options extends object>(owner: string, options: Options | undefined, rules: Record<keyof Options, Rule>,
                                                complain: Complain, ifUnknown: "warn" | "refuse" = "warn"): Options {
  const values = valuesOf(owner, options, Object.keys(rules), complain);
  const unknown = Object.keys(values).filter((name) => !Object.hasOwn(rules, name));
  if (unknown.length && ifUnknown === "refuse") throw unknownOption(owner, unknown[0], rules);
  if (unknown.length && tagOf(options) === "Object") complain(`${owner} ignores ${unknown.join(", ")}; it has ${Object.keys(rules).join(", ")}`);
  for (const [name, [holds, wanted, isTolerated]] of Object.entries<Rule>(rules)) {
    if (!(name in values) || holds(values[name])) continue;
    const problem = `${name} of ${owner} must be ${wanted}`;
    if (!isTolerated) throw new TypeError(problem);
    complain(problem);
  }
  return values as Options;
}

/** Returns those that are meant for the function. As a callback, it also gets some that nobody has written. */
export function checkedArguments(name: string, given: unknown[], most: number, complain: Complain): unknown[] {
  const [first, key, list] = given;
  const isFromLoop = given.length === 3 && (Array.isArray(list) ? typeof key === "number" && Object.is(list[key], first)
    : (list instanceof Set || list instanceof Map) && list.has(key));
  if (isFromLoop) return [first];
  // Such as a signal's name, an exit code of 0, an Event or an Error.
  const isFromEvent = most === 0 && (typeof first === "string" ? first.startsWith("SIG") : !first || (typeof first === "object" && !isPlain(first)));
  if (given.length <= most || isFromEvent || !given.slice(most).some(isGiven)) return given;
  complain(`${name}() takes ${most ? `at most ${most}` : "no"} argument${most === 1 ? "" : "s"}, and ignores the rest`);
  return given;
}

/** Makes these methods warn of more than so many arguments. */
export function limitArguments<Instance extends object>(prototype: Instance, limits: {[Name in keyof Instance]?: number},
                                                        callsOf: (instance: Instance) => {complain: Complain}): void {
  for (const [name, most] of Object.entries(limits) as [string, number][]) {
    const method = Reflect.get(prototype, name) as (...given: unknown[]) => unknown;
    Reflect.set(prototype, name, function (this: Instance, ...given: unknown[]) {
      return method.apply(this, checkedArguments(name, given, most, (problem) => callsOf(this).complain(problem)));
    });
  }
}
