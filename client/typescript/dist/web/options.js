export const tolerated = ([holds, wanted]) => [holds, wanted, true];
export const CHECKED_LATER = [() => true, ""];
export const TEXT = [(value) => typeof value === "string", "a string"];
export const FLAG = tolerated([(value) => typeof value === "boolean", "true or false"]);
export const FUNCTION = [(value) => typeof value === "function", "a function"];
export const SIGNAL = [(value) => typeof Object(value).addEventListener === "function", "an AbortSignal"];
export const TIME = [(value) => typeof value === "number" && !Number.isNaN(value), "a number of milliseconds"];
export const oneOf = (...words) => [(value) => words.includes(value), `one of "${words.join('", "')}"`];
export const countFrom = (least) => [(value) => Number.isInteger(value) && Number(value) >= least, `a whole number, at least ${least}`];
export const timeFrom = (least, most = Infinity) => [(value) => typeof value === "number" && value >= least && value <= most,
    `a number of milliseconds, ${most < Infinity ? `from ${least} to ${most}` : `at least ${least}`}`];
const isGiven = (value) => value !== undefined && value !== null;
export const tagOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);
export const isPlain = (value) => tagOf(value) === "Object" && !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
export function valuesOf(owner, options, names, complain) {
    const values = {}, all = Object(options);
    if (!isGiven(options) || options === false)
        return values;
    let inherited = isPlain(options) ? [] : names.filter((name) => name in all);
    if (tagOf(options) !== "Object" && (Symbol.iterator in all || !inherited.length)) {
        complain(`${owner} takes its options as an object, not as ${tagOf(options)}; it has ${names.join(", ")}`);
        inherited = [];
    }
    for (const name of Object.keys(all).concat(inherited))
        if (isGiven(all[name]))
            values[name] = all[name];
    return values;
}
export function unknownOption(owner, name, known) {
    return new TypeError(`${owner} has no option ${name}; it has ${Object.keys(known).join(", ")}`);
}
export function checked(owner, options, rules, complain, ifUnknown = "warn") {
    const values = valuesOf(owner, options, Object.keys(rules), complain);
    const unknown = Object.keys(values).filter((name) => !Object.hasOwn(rules, name));
    if (unknown.length && ifUnknown === "refuse")
        throw unknownOption(owner, unknown[0], rules);
    if (unknown.length && tagOf(options) === "Object")
        complain(`${owner} ignores ${unknown.join(", ")}; it has ${Object.keys(rules).join(", ")}`);
    for (const [name, [holds, wanted, isTolerated]] of Object.entries(rules)) {
        if (!(name in values) || holds(values[name]))
            continue;
        const problem = `${name} of ${owner} must be ${wanted}`;
        if (!isTolerated)
            throw new TypeError(problem);
        complain(problem);
    }
    return values;
}
export function checkedArguments(name, given, most, complain) {
    const [first, key, list] = given;
    const isFromLoop = given.length === 3 && (Array.isArray(list) ? typeof key === "number" && Object.is(list[key], first)
        : (list instanceof Set || list instanceof Map) && list.has(key));
    if (isFromLoop)
        return [first];
    const isFromEvent = most === 0 && (typeof first === "string" ? first.startsWith("SIG") : !first || (typeof first === "object" && !isPlain(first)));
    if (given.length <= most || isFromEvent || !given.slice(most).some(isGiven))
        return given;
    complain(`${name}() takes ${most ? `at most ${most}` : "no"} argument${most === 1 ? "" : "s"}, and ignores the rest`);
    return given;
}
export function limitArguments(prototype, limits, callsOf) {
    for (const [name, most] of Object.entries(limits)) {
        const method = Reflect.get(prototype, name);
        Reflect.set(prototype, name, function (...given) {
            return method.apply(this, checkedArguments(name, given, most, (problem) => callsOf(this).complain(problem)));
        });
    }
}
