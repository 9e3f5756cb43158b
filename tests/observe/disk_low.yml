# For `promtool test rules`: the alert follows each node's min_free_disk and the size of its store.
rule_files: [../../docker/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'fila_disk_free_bytes{instance="roomy"}', values: 2000000000+0x5}
      - {series: 'fila_disk_min_free_bytes{instance="roomy"}', values: 500000000+0x5}
      - {series: 'fila_store_bytes{instance="roomy"}', values: 1000000000+0x5}
      - {series: 'fila_disk_free_bytes{instance="large-store"}', values: 5000000000+0x5}
      - {series: 'fila_disk_min_free_bytes{instance="large-store"}', values: 500000000+0x5}
      - {series: 'fila_store_bytes{instance="large-store"}', values: 10000000000+0x5}
      - {series: 'fila_disk_free_bytes{instance="high-limit"}', values: 10200000000+0x5}
      - {series: 'fila_disk_min_free_bytes{instance="high-limit"}', values: 10000000000+0x5}
      - {series: 'fila_store_bytes{instance="high-limit"}', values: 0+0x5}
    promql_expr_test:
      - expr: count by (instance, severity) (ALERTS{alertname="FilaDiskLow", alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{instance="large-store", severity="warning"}', value: 1}
          - {labels: '{instance="high-limit", severity="critical"}', value: 1}
