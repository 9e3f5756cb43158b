export function around(wrappers, inner) {
    return wrappers.reduceRight((run, wrapper) => async () => {
        let running;
        await wrapper(() => {
            (running ??= run()).catch(() => undefined);
            return running;
        });
        if (!running)
            throw new TypeError("a hook has not called next()");
        return running;
    }, inner)();
}
export function aroundEnqueue(hooks, logger, tasks, inner) {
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
