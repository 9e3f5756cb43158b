export interface Warned {
    task_id?: string;
    warning?: {
        reason: string;
        message: string;
    };
}
export interface Answer extends Warned {
    receipt?: Warned;
    receipts?: Warned[];
    results?: Answer[];
    complete?: Answer;
    set?: {
        name: string;
    };
}
export declare type Warn = (reason: string, text: string) => void;
export declare function reportWarnings(request: {
    name?: string;
} | undefined, answer: Answer, warn: Warn): void;
