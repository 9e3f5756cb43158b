# For `promtool test rules`: the cases of the alerts for work that alerts_test.py does not stage.
rule_files: [../../docker/alerts.yml]
tests:
  - name: a death in a queue without a counter of its own raises an alert
    interval: 1m
    input_series:
      - {series: 'fila_has_leader{job="fila"}', values: 1x20}
      - {series: 'fila_tasks_dead_total{job="fila"}', values: 0x10 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="FilaTasksDie"}', value: 1}]
  - name: waits and deaths in other queues raise nothing for these
    interval: 1m
    input_series:
      - {series: 'fila_has_leader{job="fila"}', values: 1x70}
      - {series: 'fila_problem_queues{job="fila", kind="paused"}', values: 2x70}
      - {series: 'fila_oldest_task_age_seconds{job="fila"}', values: 0+60x70}
      - {series: 'fila_tasks_dead_total{job="fila"}', values: 0+1x70}
      # A node that is cut off sees none of its deaths.
      - {series: 'fila_queue_tasks_dead_total{job="fila", instance="1", queue="bills"}', values: 0x70}
      - {series: 'fila_queue_tasks_dead_total{job="fila", instance="2", queue="bills"}', values: 0+1x70}
      # Its FIFO groups always have a short line.
      - {series: 'fila_queue_problem{job="fila", queue="ordered", kind="held_back"}', values: 9x70}
      - {series: 'fila_queue_oldest_task_age_seconds{job="fila", queue="ordered"}', values: 90x70}
      # Its dead letters are old.
      - {series: 'fila_queue_problem{job="fila", queue="mail", kind="dead"}', values: 9x70}
      - {series: 'fila_queue_tasks_dead_total{job="fila", queue="mail"}', values: 9x70}
      # These are beyond the first 200.
      - {series: 'fila_queue_problem{job="fila", queue="empty", kind="paused"}', values: 1x70}
      - {series: 'fila_queue_problem{job="fila", queue="forgotten", kind="paused"}', values: 9x70}
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="FilaQueuePaused", queue="forgotten"}', value: 1}
          - {labels: '{alertname="FilaTasksDie", queue="bills"}', value: 1}
