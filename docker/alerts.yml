# Alert rules for nodes that Prometheus scrapes in jobs whose names start with "fila", or with the label app="fila", as in
# Kubernetes. Several clusters must differ in the label job, namespace or cluster.
# Each `runbook` names the section of the manual that says what to do. The package has the manual in /usr/share/doc/fila.
groups:
  - name: fila
    rules:
      # A pod that is pending or gone is no target, so it has no `up`. Then only the other nodes can tell.
      - alert: FilaNodeDown
        expr: >-
          (up{job=~"fila.*"} or up{app="fila"}) == 0
          or on (job, namespace, cluster) max by (job, namespace, cluster, peer) (fila_peer_reachable) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.peer }}node {{ $labels.peer }}{{ else }}{{ $labels.instance }}{{ end }} does not answer; one more, and a cluster of three stops"
          runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
      - alert: FilaNoLeader
        expr: >-
          max by (job, namespace, cluster) (fila_has_leader or (up{job=~"fila.*"} or up{app="fila"}) * 0) == 0
          or absent(fila_has_leader or up{job=~"fila.*"} or up{app="fila"})
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "no node knows a leader: no task can be enqueued or delivered"
          runbook: "docs/operate/troubleshooting.md#there-is-no-leader"
      - alert: FilaNodeCutOff
        expr: fila_has_leader == 0 and on (job, namespace, cluster) max by (job, namespace, cluster) (fila_has_leader) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no leader while others do"
          runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
      - alert: FilaTwoLeaders
        expr: sum by (job, namespace, cluster) (fila_role{role="leader"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "split brain: several nodes have claimed leadership for a minute"
          runbook: "docs/operate/membership.md#split-brain"
      - alert: FilaLeaderChangesOften
        expr: increase(fila_leader_changes_total[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value }} changes of the leader within 15 minutes"
          runbook: "docs/operate/troubleshooting.md#the-leader-keeps-changing"
      - alert: FilaPeerUnreachable
        expr: fila_peer_reachable == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no direct link to node {{ $labels.peer }}"
          runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
      - alert: FilaNodeBlank
        expr: >-
          fila_role{role="blank"} == 1 unless on (job, namespace, cluster, instance)
          (fila_non_voter and on (job, namespace, cluster, instance, node) fila_build_info)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} counts in no majority: its disk is new (fila cluster replace-member)"
          runbook: "docs/operate/recovery.md#replace-a-lost-disk"
      - alert: FilaVotersEven
        expr: max by (job, namespace, cluster) (fila_voters) % 2 == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters survive no more failures than one fewer would: add or remove a node"
          runbook: "docs/operate/membership.md#add-and-remove-nodes"
      - alert: FilaJoinTakesLong
        expr: max by (job, namespace, cluster, node) (fila_non_voter{state="joining"})
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} is still joining: run fila cluster add-member, or stop it"
          runbook: "docs/operate/membership.md#add-and-remove-nodes"
      - alert: FilaFollowerLags
        expr: >-
          max by (job, namespace, cluster, node) (fila_follower_lag_entries) > 1000
          unless on (job, namespace, cluster, node) fila_non_voter
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} lacks {{ $value }} entries of the leader's log"
          runbook: "docs/operate/troubleshooting.md#the-cluster-is-slow"
      - alert: FilaSyncSlow
        expr: histogram_quantile(0.99, rate(fila_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred syncs on {{ $labels.instance }} takes {{ $value }} s or more"
          runbook: "docs/operate/troubleshooting.md#the-cluster-is-slow"
      - alert: FilaPrepareSlow
        expr: histogram_quantile(0.99, rate(fila_prepare_duration_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred entries takes {{ $value }} s or more to reach a majority"
          runbook: "docs/operate/troubleshooting.md#the-cluster-is-slow"
      - alert: FilaDiskLow
        # To catch up, a node may need a second store. Nodes before 0.6.0 report only their free space.
        expr: >-
          fila_disk_free_bytes < fila_disk_min_free_bytes + clamp_min(fila_store_bytes, 5e8)
          or (fila_disk_free_bytes < 1e9 unless fila_store_bytes)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} bytes of disk left: close to --min_free_disk, or too little for a second store"
          runbook: "docs/operate/recovery.md#when-the-disk-is-full"
      - alert: FilaStoreDamaged
        expr: fila_store_damaged == 1 or increase(fila_store_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage in its store; if that happens again, replace the disk"
          runbook: "docs/operate/recovery.md#when-a-store-is-damaged"
      - alert: FilaCallsRejected
        expr: sum by (job, namespace, cluster, reason) (rate(fila_rejections_total{reason=~"OVERLOADED|DISK_LOW|NO_LEADER|OUTCOME_UNKNOWN"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} calls a second end with {{ $labels.reason }}"
          runbook: "docs/operate/troubleshooting.md#an-enqueue-fails-or-hangs"
      - alert: FilaTasksWaitLong
        expr: max by (job, namespace, cluster) (fila_oldest_task_age_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a task has been ready for {{ $value }} s and nobody took it"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      # A pause leaves no demand beyond the leased tasks. Five minutes let an autoscaler start the first worker.
      - alert: FilaQueueHasNoWorker
        expr: >-
          max by (job, namespace, cluster, queue) (fila_queue_demand - ignoring (state) fila_queue_tasks{state="leased"}) > 0
          and max by (job, namespace, cluster, queue) (fila_queue_workers) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "queue {{ $labels.queue }} has ready tasks and no worker (fila worker list)"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      - alert: FilaTasksDie
        expr: max by (job, namespace, cluster) (increase(fila_tasks_dead_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tasks became dead letters within 15 minutes (fila dlq list)"
          runbook: "docs/operate/troubleshooting.md#my-task-keeps-failing"
      - alert: FilaReloadFailed
        expr: fila_reload_failed == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't use its changed {{ $labels.setting }}, and keeps the old one; see fila status"
          runbook: "docs/operate/security.md#when-a-reload-fails"
      - alert: FilaCertificateExpires
        expr: fila_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.setting }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; then nobody can connect"
          runbook: "docs/operate/security.md#renew-and-revoke-certificates"
      - alert: FilaClockOff
        expr: max by (job, namespace, cluster) (fila_clock_offset_seconds) - min by (job, namespace, cluster) (fila_clock_offset_seconds) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the clocks of the nodes' machines differ by {{ $value }} s"
          runbook: "docs/operate/recovery.md#a-clock-was-wrong"
      - alert: FilaClusterTimeBehind
        expr: max by (job, namespace, cluster) (fila_cluster_time_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "cluster time is {{ $value | humanizeDuration }} behind the clocks, so older delays and ttls end late"
          runbook: "docs/operate/recovery.md#cluster-time-is-behind"
      - alert: FilaClusterTimeAhead
        # Only for a day after the clocks were set back, because cluster time stays ahead.
        expr: >-
          max by (job, namespace, cluster) (-fila_cluster_time_lag_seconds) > 60
          and max by (job, namespace, cluster) (max_over_time(fila_cluster_time_lag_seconds[1d]) - fila_cluster_time_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the clocks were set back, so cluster time is {{ $value | humanizeDuration }} ahead; check that they are right"
          runbook: "docs/operate/recovery.md#cluster-time-is-ahead"
