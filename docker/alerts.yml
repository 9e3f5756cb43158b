# Alert rules for a cluster whose nodes Prometheus scrapes as job "fila". docs/METRICS.md tells what to do about each metric.
groups:
  - name: fila
    rules:
      - alert: FilaNodeDown
        expr: up{job="fila"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer; one more, and a cluster of three stops"
      - alert: FilaNoLeader
        expr: max(fila_has_leader) == 0 or absent(fila_has_leader)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "no node knows a leader: nothing can be put in or taken"
      - alert: FilaNodeCutOff
        expr: fila_has_leader == 0 and on() max(fila_has_leader) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no leader while others do"
      - alert: FilaTwoLeaders
        expr: sum(fila_role{role="leader"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "two nodes say that they lead, for longer than one of them can be mistaken"
      - alert: FilaLeaderChangesOften
        expr: increase(fila_leader_changes_total[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value }} changes of the leader within 15 minutes"
      - alert: FilaPeerUnreachable
        expr: fila_peer_reachable == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no direct link to node {{ $labels.peer }}"
      - alert: FilaNodeBlank
        expr: fila_role{role="blank"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} counts in no majority: its disk is new (fila cluster replace-member)"
      - alert: FilaFollowerLags
        expr: max by (node) (fila_follower_lag_entries) > 1000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} lacks {{ $value }} entries of the leader's log"
      - alert: FilaSyncSlow
        expr: histogram_quantile(0.99, rate(fila_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred syncs on {{ $labels.instance }} takes {{ $value }} s or more"
      - alert: FilaPrepareSlow
        expr: histogram_quantile(0.99, rate(fila_prepare_duration_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred entries takes {{ $value }} s or more to reach a majority"
      - alert: FilaDiskLow
        expr: fila_disk_free_bytes < 1e9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} bytes of disk left; below --min_free_disk enqueues are refused"
      - alert: FilaCallsRejected
        expr: sum by (reason) (rate(fila_rejections_total{reason=~"OVERLOADED|DISK_LOW|NO_LEADER|OUTCOME_UNKNOWN"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} calls a second end with {{ $labels.reason }}"
      - alert: FilaTasksWaitLong
        expr: max(fila_oldest_task_age_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a task has been ready for {{ $value }} s and nobody took it"
      - alert: FilaTasksDie
        expr: max(increase(fila_tasks_dead_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tasks used up their attempts within 15 minutes (fila dlq list)"
      - alert: FilaCertificateExpires
        expr: fila_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.setting }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; then nobody can connect"
      - alert: FilaClockOff
        expr: abs(fila_clock_offset_seconds) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is {{ $value }} s away from cluster time"
