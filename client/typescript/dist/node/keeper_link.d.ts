import { KeeperSettings, ToKeeper, ToWorker } from "./keeper_messages.js";
/** Returns the function that sends it a message. `onCrash` is called if it ends before it has said "closed". */
export declare function startKeeper(settings: KeeperSettings, hear: (message: ToWorker) => void, onCrash: (error: Error) => void): (message: ToKeeper) => void;
