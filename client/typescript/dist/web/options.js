export const CHECKED_LATER = [() => true, ""];
export const TEXT = [(value) => typeof value === "string", "a string"];
export const FLAG = [(value) => typeof value === "boolean", "true or false"];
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
export function valuesOf(owner, options, names) {
    const values = {}, all = Object(options);
    if (!options)
        return values;
    const inherited = isPlain(options) ? [] : names.filter((name) => name in all);
    if (tagOf(options) !== "Object" && (Symbol.iterator in all || !inherited.length)) {
        throw new TypeError(`${owner} takes its options as an object, not as ${tagOf(options)}; it has ${names.join(", ")}`);
    }
    for (const name of Object.keys(all).concat(inherited))
        if (isGiven(all[name]))
            values[name] = all[name];
    return values;
}
export function unknownOption(owner, name, known) {
    return new TypeError(`${owner} has no option ${name}; it has ${Object.keys(known).join(", ")}`);
}
export function checked(owner, options, rules) {
    const values = valuesOf(owner, options, Object.keys(rules));
    for (const [name, value] of Object.entries(values)) {
        if (!Object.hasOwn(rules, name))
            throw unknownOption(owner, name, rules);
        const [holds, wanted] = rules[name];
        if (!holds(value))
            throw new TypeError(`${name} of ${owner} must be ${wanted}`);
    }
    return values;
}
export function checkedArguments(name, given, most) {
    const [first, key, list] = given;
    const isFromLoop = given.length === 3 && (Array.isArray(list) ? typeof key === "number" && Object.is(list[key], first)
        : (list instanceof Set || list instanceof Map) && list.has(key));
    if (isFromLoop)
        return [first];
    if (most ? !given.slice(most).some(isGiven) : !isPlain(first))
        return given;
    throw new TypeError(`${name}() takes ${most ? `at most ${most}` : "no"} argument${most === 1 ? "" : "s"}, but got ${given.length}`);
}
export function limitArguments(prototype, limits) {
    for (const [name, most] of Object.entries(limits)) {
        const method = Reflect.get(prototype, name);
        Reflect.set(prototype, name, function (...given) {
            try {
                given = checkedArguments(name, given, most);
            }
            catch (error) {
                if (tagOf(method) === "AsyncFunction")
                    return Promise.reject(error);
                throw error;
            }
            return method.apply(this, given);
        });
    }
}
