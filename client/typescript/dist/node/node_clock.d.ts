export declare const nextTick: (action: () => void) => void;
