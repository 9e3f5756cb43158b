# For `promtool test rules`: a failed reload raises an alert, unless it is corrected at once.
rule_files: [../../docker/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'fila_reload_failed{job="fila", instance="a", setting="auth_file"}', values: 0 1 1 1 1}
      - {series: 'fila_reload_failed{job="fila", instance="a", setting="tls_cert"}', values: 0 0 0 0 0}
      - {series: 'fila_reload_failed{job="fila", instance="b", setting="tls_cert"}', values: 0 1 0 1 1}
    promql_expr_test:
      - expr: count by (instance, setting) (ALERTS{alertstate="firing", alertname="FilaReloadFailed"})
        eval_time: 4m
        exp_samples:
          - {labels: '{instance="a", setting="auth_file"}', value: 1}
