/** A test for a value, and what it must be. */
export declare type Rule = readonly [holds: (value: unknown) => boolean, wanted: string];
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
/** The values that are given, inherited ones too. Anything falsy means none, as in `delay && {delay}`. */
export declare function valuesOf(owner: string, options: unknown, names: string[]): Record<string, unknown>;
export declare function unknownOption(owner: string, name: string, known: object): TypeError;
/** Returns a copy without null and undefined, which mean the default. */
export declare function checked<Options extends object>(owner: string, options: Options | undefined, rules: Record<keyof Options, Rule>): Options;
/** Returns those that the program has written. A callback also gets a loop's key and list, and a listener gets an event. */
export declare function checkedArguments(name: string, given: unknown[], most: number): unknown[];
/** Makes these methods refuse more than so many arguments. An async one rejects. */
export declare function limitArguments<Instance extends object>(prototype: Instance, limits: {
    [Name in keyof Instance]?: number;
}): void;
