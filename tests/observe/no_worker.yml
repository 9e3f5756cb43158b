# For `promtool test rules`: a queue without a worker raises the alert, unless one comes within five minutes.
rule_files: [../../docker/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'fila_has_leader{job="fila", instance="1"}', values: 1x20}
      - {series: 'fila_queue_problem{job="fila", instance="1", queue="mail", kind="no_worker"}', values: 7x20}
      # Its first worker comes after three minutes.
      - {series: 'fila_queue_problem{job="fila", instance="1", queue="scaled", kind="no_worker"}', values: 7x3 stale}
    promql_expr_test:
      - expr: count by (alertname, job, queue) (max_over_time(ALERTS{alertstate="firing"}[15m]))
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="FilaQueueHasNoWorker", job="fila", queue="mail"}', value: 1}
