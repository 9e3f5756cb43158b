/** A test for a value, and what it must be. A `tolerated` value that fails is used all the same, with a warning. */
export declare type Rule = readonly [holds: (value: unknown) => boolean, wanted: string, tolerated?: boolean];
/** Logs each problem once. */
export declare type Complain = (problem: string) => void;
export declare const tolerated: ([holds, wanted]: Rule) => Rule;
export declare const CHECKED_LATER: Rule;
export declare const TEXT: Rule;
export declare const FLAG: Rule;
export declare const FUNCTION: Rule;
export declare const SIGNAL: Rule;
export declare const TIME: Rule;
export declare const oneOf: (...words: string[]) => Rule;
export declare const countFrom: (least: number) => Rule;
export declare const timeFrom: (least: number, most?: number) => Rule;
export declare const tagOf: (value: unknown) => string;
/** Written with braces, in any realm. */
export declare const isPlain: (value: unknown) => boolean;
/** The values that are given, inherited ones too. False means none, as in `isLate && {delay}`. */
export declare function valuesOf(owner: string, options: unknown, names: string[], complain: Complain): Record<string, unknown>;
export declare function unknownOption(owner: string, name: string, known: object): TypeError;
/** Returns a copy without null and undefined, which mean the default. */
export declare function checked<Options extends object>(owner: string, options: Options | undefined, rules: Record<keyof Options, Rule>, complain: Complain, ifUnknown?: "warn" | "refuse"): Options;
/** Returns those that are meant for the function. As a callback, it also gets some that nobody has written. */
export declare function checkedArguments(name: string, given: unknown[], most: number, complain: Complain): unknown[];
/** Makes these methods warn of more than so many arguments. */
export declare function limitArguments<Instance extends object>(prototype: Instance, limits: {
    [Name in keyof Instance]?: number;
}, callsOf: (instance: Instance) => {
    complain: Complain;
}): void;
