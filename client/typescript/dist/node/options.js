"use strict";
// Checks options and arguments. An unknown option, a wrong value or an extra argument is a TypeError.
Object.defineProperty(exports, "__esModule", { value: true });
exports.limitArguments = exports.checkedArguments = exports.checked = exports.unknownOption = exports.valuesOf = exports.isPlain = exports.tagOf = exports.timeFrom = exports.countFrom = exports.oneOf = exports.TIME = exports.SIGNAL = exports.FUNCTION = exports.FLAG = exports.TEXT = exports.CHECKED_LATER = void 0;
exports.CHECKED_LATER = [() => true, ""];
exports.TEXT = [(value) => typeof value === "string", "a string"];
exports.FLAG = [(value) => typeof value === "boolean", "true or false"];
exports.FUNCTION = [(value) => typeof value === "function", "a function"];
exports.SIGNAL = [(value) => typeof Object(value).addEventListener === "function", "an AbortSignal"];
exports.TIME = [(value) => typeof value === "number" && !Number.isNaN(value), "a number of milliseconds"];
const oneOf = (...words) => [(value) => words.includes(value), `one of "${words.join('", "')}"`];
exports.oneOf = oneOf;
const countFrom = (least) => [(value) => Number.isInteger(value) && Number(value) >= least, `a whole number, at least ${least}`];
exports.countFrom = countFrom;
const timeFrom = (least, most = Infinity) => [(value) => typeof value === "number" && value >= least && value <= most,
    `a number of milliseconds, ${most < Infinity ? `from ${least} to ${most}` : `at least ${least}`}`];
exports.timeFrom = timeFrom;
const isGiven = (value) => value !== undefined && value !== null;
const tagOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);
exports.tagOf = tagOf;
/** Written with braces, in any realm. */
const isPlain = (value) => (0, exports.tagOf)(value) === "Object" && !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
exports.isPlain = isPlain;
/** The values that are given, inherited ones too. Anything falsy means none, as in `delay && {delay}`. */
function valuesOf(owner, options, names) {
    const values = {}, all = Object(options);
    if (!options)
        return values;
    const inherited = (0, exports.isPlain)(options) ? [] : names.filter((name) => name in all);
    if ((0, exports.tagOf)(options) !== "Object" && (Symbol.iterator in all || !inherited.length)) {
        throw new TypeError(`${owner} takes its options as an object, not as ${(0, exports.tagOf)(options)}; it has ${names.join(", ")}`);
    }
    for (const name of Object.keys(all).concat(inherited))
        if (isGiven(all[name]))
            values[name] = all[name];
    return values;
}
exports.valuesOf = valuesOf;
function unknownOption(owner, name, known) {
    return new TypeError(`${owner} has no option ${name}; it has ${Object.keys(known).join(", ")}`);
}
exports.unknownOption = unknownOption;
/** Returns a copy without null and undefined, which mean the default. */
function checked(owner, options, rules) {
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
exports.checked = checked;
/** Returns those that the program has written. A callback also gets a loop's key and list, and a listener gets an event. */
function checkedArguments(name, given, most) {
    const [first, key, list] = given;
    const isFromLoop = given.length === 3 && (Array.isArray(list) ? typeof key === "number" && Object.is(list[key], first)
        : (list instanceof Set || list instanceof Map) && list.has(key));
    if (isFromLoop)
        return [first];
    if (most ? !given.slice(most).some(isGiven) : !(0, exports.isPlain)(first))
        return given;
    throw new TypeError(`${name}() takes ${most ? `at most ${most}` : "no"} argument${most === 1 ? "" : "s"}, but got ${given.length}`);
}
exports.checkedArguments = checkedArguments;
/** Makes these methods refuse more than so many arguments. An async one rejects. */
function limitArguments(prototype, limits) {
    for (const [name, most] of Object.entries(limits)) {
        const method = Reflect.get(prototype, name);
        Reflect.set(prototype, name, function (...given) {
            try {
                given = checkedArguments(name, given, most);
            }
            catch (error) {
                if ((0, exports.tagOf)(method) === "AsyncFunction")
                    return Promise.reject(error);
                throw error;
            }
            return method.apply(this, given);
        });
    }
}
exports.limitArguments = limitArguments;
