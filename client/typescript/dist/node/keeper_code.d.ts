export declare const KEEPER_CODE: string;
