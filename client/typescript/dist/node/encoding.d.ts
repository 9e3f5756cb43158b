/** How a queue's payloads and results are stored: as JSON, as a string's UTF-8, or as a Uint8Array. */
export declare type Format = "json" | "text" | "bytes";
/** Text stands for its UTF-8. */
export declare type Content = string | Uint8Array;
export declare const toUtf8: (text: string) => Uint8Array;
export declare const fromUtf8: (bytes: Uint8Array) => string;
export declare const textOf: (content: Content) => string;
export declare const bytesOf: (content: Content) => Uint8Array;
/** Undefined is stored as nothing. Throws a TypeError for a value that would not come back as it is. */
export declare function encode(value: unknown, format: Format): Content;
export declare function decode(content: Content, format: Format): unknown;
export declare function exact(digits: string): number | bigint;
/** For ids and other text that must arrive as it is. */
export declare function exactText(name: string, value: unknown): string;
/** For text that people read. The cut, or an earlier one, can leave half an emoji, which the API would refuse. */
export declare function forPeople(text: string, most: number): string;
/** The field of a message, as text or in base64. */
export declare function contentField(name: string, content: Content): Record<string, string>;
/** Reads such a field of an answer that was asked for with payloads=text. */
export declare function contentIn(text: string | undefined, base64?: string): Content;
/** About the length of its JSON, without the cost of writing that. */
export declare function charactersOf(value: unknown): number;
export declare function durationOf(name: string, milliseconds: unknown): string;
export declare const millisecondsIn: (duration?: string) => number;
export declare const dateIn: (time?: string) => Date | undefined;
/** The end of an enum's value, such as "open" of SET_STATE_OPEN. */
export declare const wordIn: (value: string) => string;
export declare function countOf(name: string, value: unknown, most?: number | bigint): string;
/** Of a queue, set or schedule. It goes into paths, so the node would see another name than a wrong one. */
export declare function nameOf(kind: string, name: unknown): string;
