// Finds the warnings in a node's answer.

export interface Warned {
  task_id?: string;
  warning?: {reason: string; message: string};
}

export interface Answer extends Warned {
  receipt?: Warned;
  receipts?: Warned[];
  results?: Answer[];
  complete?: Answer;
  set?: {name: string};
}

export type Warn = (reason: string, text: string) => void;

export function reportWarnings(request: {name?: string} | undefined, answer: Answer, warn: Warn): void {
  const report = (kind: string, name: string | undefined, {warning}: Warned) =>
    warning && warn(warning.reason, `fila: ${kind} ${name}: ${warning.message} (${warning.reason}, logged only once)`);
  report(answer.set ? "set" : "schedule", answer.set?.name ?? request?.name, answer);
  for (const receipt of answer.receipts ?? (answer.results ?? [answer]).flatMap((each) => each.complete?.receipts ?? each.receipt)) {
    if (receipt) report("task", receipt.task_id, receipt);
  }
}
