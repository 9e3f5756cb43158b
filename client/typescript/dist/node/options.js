"use strict";
// No option or argument is ignored in silence. What any release has accepted gets a warning, unless it loses tasks.
// The rest is refused.
Object.defineProperty(exports, "__esModule", { value: true });
exports.limitArguments = exports.checkedArguments = exports.checked = exports.unknownOption = exports.valuesOf = exports.isPlain = exports.tagOf = exports.timeFrom = exports.countFrom = exports.oneOf = exports.TIME = exports.SIGNAL = exports.FUNCTION = exports.FLAG = exports.TEXT = exports.CHECKED_LATER = exports.tolerated = void 0;
const tolerated = ([holds, wanted]) => [holds, wanted, true];
exports.tolerated = tolerated;
exports.CHECKED_LATER = [() => true, ""];
exports.TEXT = [(value) => typeof value === "string", "a string"];
exports.FLAG = (0, exports.tolerated)([(value) => typeof value === "boolean", "true or false"]);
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
/** The values that are given, inherited ones too. False means none, as in `isLate && {delay}`. */
function valuesOf(owner, options, names, complain) {
    const values = {}, all = Object(options);
    if (!isGiven(options) || options === false)
        return values;
    let inherited = (0, exports.isPlain)(options) ? [] : names.filter((name) => name in all);
    if ((0, exports.tagOf)(options) !== "Object" && (Symbol.iterator in all || !inherited.length)) {
        complain(`${owner} takes its options as an object, not as ${(0, exports.tagOf)(options)}; it has ${names.join(", ")}`);
        inherited = [];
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
function checked(owner, options, rules, complain, ifUnknown = "warn") {
    const values = valuesOf(owner, options, Object.keys(rules), complain);
    const unknown = Object.keys(values).filter((name) => !Object.hasOwn(rules, name));
    if (unknown.length && ifUnknown === "refuse")
        throw unknownOption(owner, unknown[0], rules);
    if (unknown.length && (0, exports.tagOf)(options) === "Object")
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
exports.checked = checked;
/** Returns those that are meant for the function. As a callback, it also gets some that nobody has written. */
function checkedArguments(name, given, most, complain) {
    const [first, key, list] = given;
    const isFromLoop = given.length === 3 && (Array.isArray(list) ? typeof key === "number" && Object.is(list[key], first)
        : (list instanceof Set || list instanceof Map) && list.has(key));
    if (isFromLoop)
        return [first];
    // Such as a signal's name, an exit code of 0, an Event or an Error.
    const isFromEvent = most === 0 && (typeof first === "string" ? first.startsWith("SIG") : !first || (typeof first === "object" && !(0, exports.isPlain)(first)));
    if (given.length <= most || isFromEvent || !given.slice(most).some(isGiven))
        return given;
    complain(`${name}() takes ${most ? `at most ${most}` : "no"} argument${most === 1 ? "" : "s"}, and ignores the rest`);
    return given;
}
exports.checkedArguments = checkedArguments;
/** Makes these methods warn of more than so many arguments. */
function limitArguments(prototype, limits, callsOf) {
    for (const [name, most] of Object.entries(limits)) {
        const method = Reflect.get(prototype, name);
        Reflect.set(prototype, name, function (...given) {
            return method.apply(this, checkedArguments(name, given, most, (problem) => callsOf(this).complain(problem)));
        });
    }
}
exports.limitArguments = limitArguments;
