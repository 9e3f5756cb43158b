// Checks options and arguments. An unknown option, a wrong value or an extra argument is a TypeError.

/** A test for a value, and what it must be. */
export type Rule = readonly [holds: (value: unknown) => boolean, wanted: string];

export const CHECKED_LATER: Rule = [() => true, ""];
export const TEXT: Rule = [(value) => typeof value === "string", "a string"];
export const FLAG: Rule = [(value) => typeof value === "boolean", "true or false"];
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

/** The values that are given, inherited ones too. Anything falsy means none, as in `delay && {delay}`. */
export function valuesOf(owner: string, options: unknown, names: string[]): Record<string, unknown> {
  const values: Record<string, unknown> = {}, all = Object(options);
  if (!options) return values;
  const inherited = isPlain(options) ? [] : names.filter((name) => name in all);
  if (tagOf(options) !== "Object" && (Symbol.iterator in all || !inherited.length)) {
    throw new TypeError(`${owner} takes its options as an object, not as ${tagOf(options)}; it has ${names.join(", ")}`);
  }
  for (const name of Object.keys(all).concat(inherited)) if (isGiven(all[name])) values[name] = all[name];
  return values;
}

export function unknownOption(owner: string, name: string, known: object): TypeError {
  return new TypeError(`${owner} has no option ${name}; it has ${Object.keys(known).join(", ")}`);
}

/** Returns a copy without null and undefined, which mean the default. */
export function checked<Options extends object>(owner: string, options: Options | undefined, rules: Record<keyof Options, Rule>): Options {
  const values = valuesOf(owner, options, Object.keys(rules));
  for (const [name, value] of Object.entries(values)) {
    if (!Object.hasOwn(rules, name)) throw unknownOption(owner, name, rules);
    const [holds, wanted] = rules[name as keyof Options];
    if (!holds(value)) throw new TypeError(`${name} of ${owner} must be ${wanted}`);
  }
  return values as Options;
}

/** Returns those that the program has written. A callback also gets a loop's key and list, and a listener gets an event. */
export function checkedArguments(name: string, given: unknown[], most: number): unknown[] {
  const [first, key, list] = given;
  const isFromLoop = given.length === 3 && (Array.isArray(list) ? typeof key === "number" && Object.is(list[key], first)
    : (list instanceof Set || list instanceof Map) && list.has(key));
  if (isFromLoop) return [first];
  if (most ? !given.slice(most).some(isGiven) : !isPlain(first)) return given;
  throw new TypeError(`${name}() takes ${most ? `at most ${most}` : "no"} argument${most === 1 ? "" : "s"}, but got ${given.length}`);
}

/** Makes these methods refuse more than so many arguments. An async one rejects. */
export function limitArguments<Instance extends object>(prototype: Instance, limits: {[Name in keyof Instance]?: number}): void {
  for (const [name, most] of Object.entries(limits) as [string, number][]) {
    const method = Reflect.get(prototype, name) as (...given: unknown[]) => unknown;
    Reflect.set(prototype, name, function (this: Instance, ...given: unknown[]) {
      try {
        given = checkedArguments(name, given, most);
      } catch (error) {
        if (tagOf(method) === "AsyncFunction") return Promise.reject(error);
        throw error;
      }
      return method.apply(this, given);
    });
  }
}
