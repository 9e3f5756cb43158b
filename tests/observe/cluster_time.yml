# For `promtool test rules`: cluster time that is behind alerts until a catch-up, and one that is ahead for a day.
rule_files: [../../docker/alerts.yml]
evaluation_interval: 5m
tests:
  - interval: 5m
    input_series:
      - {series: 'fila_cluster_time_lag_seconds{job="fila", cluster="near"}', values: 0 30x300}
      - {series: 'fila_cluster_time_lag_seconds{job="fila", cluster="caught-up"}', values: 0 900 900 0x300}
      - {series: 'fila_cluster_time_lag_seconds{job="fila", cluster="behind"}', values: 0 900x300}
      - {series: 'fila_cluster_time_lag_seconds{job="fila", cluster="ahead"}', values: 0 -900x300}
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertname=~"FilaClusterTime.*", alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="FilaClusterTimeBehind", cluster="behind"}', value: 1}
          - {labels: '{alertname="FilaClusterTimeAhead", cluster="ahead"}', value: 1}
      - expr: count by (alertname, cluster) (ALERTS{alertname=~"FilaClusterTime.*"})
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="FilaClusterTimeBehind", cluster="behind"}', value: 1}
