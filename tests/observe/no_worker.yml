# For `promtool test rules`: only a queue whose tasks could run, and which is known to have no worker, raises the alert.
rule_files: [../../docker/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'fila_has_leader{job="fila", instance="1"}', values: 1x20}
      # Nobody works on it.
      - {series: 'fila_queue_demand{job="fila", instance="1", queue="mail"}', values: 7x20}
      - {series: 'fila_queue_tasks{job="fila", instance="1", queue="mail", state="leased"}', values: 0x20}
      - {series: 'fila_queue_workers{job="fila", instance="1", queue="mail"}', values: 0x20}
      # The workers of another cluster don't help.
      - {series: 'fila_queue_demand{job="fila-b", instance="4", queue="mail"}', values: 7x20}
      - {series: 'fila_queue_tasks{job="fila-b", instance="4", queue="mail", state="leased"}', values: 1x20}
      - {series: 'fila_queue_workers{job="fila-b", instance="4", queue="mail"}', values: 1x20}
      # Paused, and a worker that was killed still holds a task.
      - {series: 'fila_queue_demand{job="fila", instance="1", queue="paused"}', values: 1x20}
      - {series: 'fila_queue_tasks{job="fila", instance="1", queue="paused", state="leased"}', values: 1x20}
      - {series: 'fila_queue_workers{job="fila", instance="1", queue="paused"}', values: 0x20}
      # A temporary queue has no series of workers.
      - {series: 'fila_queue_demand{job="fila", instance="1", queue="replies"}', values: 7x20}
      - {series: 'fila_queue_tasks{job="fila", instance="1", queue="replies", state="leased"}', values: 0x20}
      # Its first worker comes after three minutes.
      - {series: 'fila_queue_demand{job="fila", instance="1", queue="scaled"}', values: 7x20}
      - {series: 'fila_queue_tasks{job="fila", instance="1", queue="scaled", state="leased"}', values: 0x20}
      - {series: 'fila_queue_workers{job="fila", instance="1", queue="scaled"}', values: 0x3 1x17}
    promql_expr_test:
      - expr: count by (alertname, job, queue) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="FilaQueueHasNoWorker", job="fila", queue="mail"}', value: 1}
