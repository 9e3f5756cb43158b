export function reportWarnings(request, answer, warn) {
    const report = (kind, name, { warning }) => warning && warn(warning.reason, `fila: ${kind} ${name}: ${warning.message} (${warning.reason}, logged only once)`);
    report(answer.set ? "set" : "schedule", answer.set?.name ?? request?.name, answer);
    for (const receipt of answer.receipts ?? (answer.results ?? [answer]).flatMap((each) => each.complete?.receipts ?? each.receipt)) {
        if (receipt)
            report("task", receipt.task_id, receipt);
    }
}
