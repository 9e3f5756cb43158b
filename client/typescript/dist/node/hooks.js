"use strict";
// The user's code around enqueues and handlers.
Object.defineProperty(exports, "__esModule", { value: true });
exports.aroundEnqueue = exports.around = void 0;
/** @internal The first of the wrappers is the outermost. */
function around(wrappers, inner) {
    return wrappers.reduceRight((run, wrapper) => async () => {
        let running;
        await wrapper(() => {
            (running ??= run()).catch(() => undefined); // the hook may not await it
            return running;
        });
        if (!running)
            throw new TypeError("a hook has not called next()");
        return running;
    }, inner)();
}
exports.around = around;
/** @internal Once the tasks are added, a hook's error is only logged. A caller that got it would add them again. */
function aroundEnqueue(hooks, logger, tasks, inner) {
    return around(hooks.filter((hook) => hook.aroundEnqueue).map((hook) => async (next) => {
        let adding;
        try {
            await hook.aroundEnqueue?.(tasks, () => adding = next());
        }
        catch (error) {
            if (!await adding?.then(() => true, () => false))
                throw error;
            logger.error(`fila: a hook failed after an enqueue: ${Object(error).message ?? typeof error}`);
        }
    }), inner);
}
exports.aroundEnqueue = aroundEnqueue;
