# For `promtool test rules`: a standby in trouble raises its own alert, and none of a voter's.
rule_files: [../../docker/alerts.yml]
tests:
  - interval: 1m
    input_series:
      # Node 4 is healthy for 40 minutes, cut off for 10, down for 20, and back. Later it votes, and goes down again.
      - {series: 'up{job="fila", instance="a"}', values: 1x99}
      - {series: 'fila_has_leader{job="fila", instance="a"}', values: 1x99}
      - {series: 'fila_build_info{job="fila", instance="a", node="1"}', values: 1x99}
      - {series: 'fila_non_voter{job="fila", instance="a", node="4", state="standby"}', values: 1x79 stale}
      - {series: 'fila_standby_lag_seconds{job="fila", instance="a", node="4"}', values: 0x39 60+60x29 0x9 stale}
      - {series: 'up{job="fila", instance="d"}', values: 1x49 0x19 1x19 0x9}
      - {series: 'fila_has_leader{job="fila", instance="d"}', values: 1x39 0x9 stale _x19 1x19 stale}
      - {series: 'fila_build_info{job="fila", instance="d", node="4"}', values: 1x49 stale _x19 1x19 stale}
      - series: 'fila_standby_lag_seconds{job="fila", instance="d", node="4"}'
        values: 0x39 60+60x9 stale _x19 0x9 stale
      # Its link has been flapping, and it is blank like every non-voter.
      - {series: 'fila_leader_changes_total{job="fila", instance="d"}', values: 0x34 1+2x4 9x9 stale}
      - {series: 'fila_role{job="fila", instance="d", role="blank"}', values: 1x49 stale}
    promql_expr_test:
      - expr: group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 40m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 42m
        exp_samples: &lags
          - labels: 'ALERTS{alertname="FilaStandbyLags", alertstate="firing", job="fila", node="4", severity="warning"}'
            value: 1
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 69m, exp_samples: *lags}
      - {expr: ALERTS, eval_time: 71m, exp_samples: []}
      - expr: group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 89m
        exp_samples: [{labels: '{alertname="FilaStandbyLags"}', value: 1}]
      - expr: group by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 92m
        exp_samples: [{labels: '{alertname="FilaNodeDown", instance="d"}', value: 1}]

  - interval: 1m
    input_series:
      # The main region is lost. Its leader has reported the standby's lag, but is no standby.
      - {series: 'up{job="fila", instance="a"}', values: 1x4 0x9}
      - {series: 'fila_has_leader{job="fila", instance="a"}', values: 1x4 stale}
      - {series: 'fila_build_info{job="fila", instance="a", node="1"}', values: 1x4 stale}
      - {series: 'fila_standby_lag_seconds{job="fila", instance="a", node="4"}', values: 0x4 stale}
      - {series: 'up{job="fila", instance="d"}', values: 1x14}
      - {series: 'fila_has_leader{job="fila", instance="d"}', values: 1x4 0x9}
      - {series: 'fila_build_info{job="fila", instance="d", node="4"}', values: 1x14}
      - {series: 'fila_standby_lag_seconds{job="fila", instance="d", node="4"}', values: 0x4 60+60x9}
    promql_expr_test:
      - expr: group by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="FilaNodeDown", instance="a"}', value: 1}
          - {labels: '{alertname="FilaNoLeader"}', value: 1}
