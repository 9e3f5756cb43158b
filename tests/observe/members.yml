# For `promtool test rules`: only a change of the voters that is left unfinished raises alerts.
rule_files: [../../docker/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'fila_has_leader{job="fila", instance="a"}', values: 1x40}
      - {series: 'fila_voters{job="fila", instance="a"}', values: 4x40}
      - {series: 'fila_non_voter{job="fila", instance="a", node="6", state="absent"}', values: 1x40}
      # Node 5 is joining, and far behind.
      - {series: 'fila_build_info{job="fila", instance="e", node="5"}', values: 1x40}
      - {series: 'fila_role{job="fila", instance="e", role="blank"}', values: 1x40}
      - {series: 'fila_non_voter{job="fila", instance="e", node="5", state="joining"}', values: 1x40}
      - {series: 'fila_follower_lag_entries{job="fila", instance="e", node="5"}', values: 9000x40}
      # Node 2 is wiped meanwhile.
      - {series: 'fila_build_info{job="fila", instance="b", node="2"}', values: 1x40}
      - {series: 'fila_role{job="fila", instance="b", role="blank"}', values: 1x40}
      - {series: 'fila_non_voter{job="fila", instance="b", node="5", state="joining"}', values: 1x40}
      # Another cluster finishes in time.
      - {series: 'fila_voters{job="fila-b", instance="z"}', values: 4x10 5x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FilaNodeBlank", instance="b"}', value: 1}
      - expr: count by (alertname, job, node) (ALERTS{alertstate="firing", alertname!="FilaNodeBlank"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="FilaVotersEven", job="fila"}', value: 1}
          - {labels: '{alertname="FilaJoinTakesLong", job="fila", node="5"}', value: 1}
