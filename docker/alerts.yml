# Alert rules for nodes that Prometheus scrapes in jobs whose names start with "fila", or with the label app="fila", as in
# Kubernetes. Several clusters must differ in the label job, namespace or cluster.
# Each `summary` says what is wrong and what to do first, and each `runbook` names the section of the manual with the rest.
# The package has the manual in /usr/share/doc/fila. docs/operate/alerts.md explains the severities.
groups:
  - name: fila
    rules:
      # The standby's target. FilaStandbyLags replaces a voter's alerts for it. While it is down, the last result stays.
      - record: fila:standby
        expr: >-
          group by (job, namespace, cluster, instance) (
            fila_standby_lag_seconds and on (job, namespace, cluster, instance, node) fila_build_info
            or fila:standby and on (job, namespace, cluster, instance) up == 0)
      # A pod that is pending or gone is no target, so it has no `up`. Then only the other nodes can tell.
      - alert: FilaNodeDown
        expr: >-
          (up{job=~"fila.*"} or up{app="fila"}) == 0 unless on (job, namespace, cluster, instance) fila:standby
          or on (job, namespace, cluster) max by (job, namespace, cluster, peer) (fila_peer_reachable) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.peer }}node {{ $labels.peer }}{{ else }}{{ $labels.instance }}{{ end }} does not answer; one more, and a cluster of three stops. Start it, or read its log"
          runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
      - alert: FilaNoLeader
        expr: >-
          max by (job, namespace, cluster) (fila_has_leader or (up{job=~"fila.*"} or up{app="fila"}) * 0) == 0
          or absent(fila_has_leader or up{job=~"fila.*"} or up{app="fila"})
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "no node knows a leader: no task can be enqueued or delivered. Start the missing nodes, or repair their links"
          runbook: "docs/operate/troubleshooting.md#there-is-no-leader"
      - alert: FilaNodeCutOff
        expr: >-
          fila_has_leader == 0 and on (job, namespace, cluster) max by (job, namespace, cluster) (fila_has_leader) == 1
          unless on (job, namespace, cluster, instance) fila:standby
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no leader while others do. Check its firewall, certificates and peers"
          runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
      - alert: FilaTwoLeaders
        expr: sum by (job, namespace, cluster) (fila_role{role="leader"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "split brain: several nodes have claimed leadership for a minute. Check the setting peers of each, and their links"
          runbook: "docs/operate/membership.md#split-brain"
      - alert: FilaLeaderChangesOften
        expr: increase(fila_leader_changes_total[15m]) > 5 unless on (job, namespace, cluster, instance) fila:standby
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value }} changes of the leader within 15 minutes. Find the cause with fila cluster events"
          runbook: "docs/operate/troubleshooting.md#the-leader-keeps-changing"
      - alert: FilaPeerUnreachable
        # If nobody reaches the peer, FilaNodeDown says so. A node that reaches nobody has FilaNodeCutOff.
        expr: >-
          fila_peer_reachable == 0 and on (job, namespace, cluster, peer) fila_peer_reachable == 1
          unless on (job, namespace, cluster, instance) fila_has_leader == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no direct link to node {{ $labels.peer }}. Check the firewall between them"
          runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
      - alert: FilaNodeBlank
        expr: >-
          fila_role{role="blank"} == 1 unless on (job, namespace, cluster, instance)
          (fila_non_voter and on (job, namespace, cluster, instance, node) fila_build_info or fila:standby)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} counts in no majority: its disk is new. Run fila cluster replace-member"
          runbook: "docs/operate/recovery.md#replace-a-lost-disk"
      - alert: FilaVotersEven
        expr: max by (job, namespace, cluster) (fila_voters) % 2 == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters survive no more failures than one fewer would. Add or remove a node"
          runbook: "docs/operate/membership.md#add-and-remove-nodes"
      - alert: FilaJoinTakesLong
        expr: max by (job, namespace, cluster, node) (fila_non_voter{state="joining"})
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} is still joining. Run fila cluster add-member, or stop it"
          runbook: "docs/operate/membership.md#add-and-remove-nodes"
      - alert: FilaFollowerLags
        expr: >-
          max by (job, namespace, cluster, node) (fila_follower_lag_entries) > 1000
          unless on (job, namespace, cluster, node) fila_non_voter
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} lacks {{ $value }} entries of the leader's log. Check its disk and its link"
          runbook: "docs/operate/troubleshooting.md#the-cluster-is-slow"
      - alert: FilaStandbyLags
        # Without a leader, there is nothing new to copy.
        expr: >-
          max by (job, namespace, cluster, node) (fila_standby_lag_seconds) > 60
          and on (job, namespace, cluster) fila_has_leader == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "standby {{ $labels.node }} is down, cut off or behind, so a failover would lose work. Start it, or check its link and disk"
          runbook: "docs/operate/standby.md#watch-it"
      - alert: FilaSyncSlow
        expr: histogram_quantile(0.99, rate(fila_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred syncs on {{ $labels.instance }} takes {{ $value }} s or more. Check what else uses its disk"
          runbook: "docs/operate/troubleshooting.md#the-cluster-is-slow"
      - alert: FilaPrepareSlow
        expr: histogram_quantile(0.99, rate(fila_prepare_duration_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred entries takes {{ $value }} s or more to reach a majority. Check the nodes' disks, links and load"
          runbook: "docs/operate/troubleshooting.md#the-cluster-is-slow"
      - alert: FilaDiskLow
        expr: fila_disk_free_bytes < fila_disk_min_free_bytes + 5e8
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} bytes of disk left, which is close to --min_free_disk. Enlarge the disk, or drain the largest queues"
          runbook: "docs/operate/recovery.md#when-the-disk-is-full"
      - alert: FilaDiskLow
        expr: >-
          fila_disk_free_bytes < fila_disk_min_free_bytes + fila_store_bytes
          and fila_disk_free_bytes >= fila_disk_min_free_bytes + 5e8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} bytes of disk left: too little for the second store that it may need to catch up. Enlarge the disk, or drain the largest queues"
          runbook: "docs/operate/recovery.md#when-the-disk-is-full"
      - alert: FilaStoreDamaged
        expr: fila_store_damaged == 1 or increase(fila_store_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage in its store. Replace the disk if that happens again"
          runbook: "docs/operate/recovery.md#when-a-store-is-damaged"
      - alert: FilaCallsRejected
        expr: >-
          sum by (job, namespace, cluster, reason) (rate(fila_rejections_total{reason=~"OVERLOADED|DISK_LOW|NO_LEADER|OUTCOME_UNKNOWN"}[5m])) > 0.1
          unless on (job, namespace, cluster) ALERTS{alertname="FilaNoLeader", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} calls a second end with {{ $labels.reason }}. Check the nodes with fila status"
          runbook: "docs/operate/troubleshooting.md#an-enqueue-fails-or-hangs"
      - alert: FilaReloadFailed
        expr: fila_reload_failed == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't use its changed {{ $labels.setting }}, and keeps the old one. Fix the file that fila status names"
          runbook: "docs/operate/security.md#when-a-reload-fails"
      - alert: FilaCertificateExpires
        expr: fila_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.setting }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; then nobody can connect. Renew it"
          runbook: "docs/operate/security.md#renew-and-revoke-certificates"
      - alert: FilaClockOff
        expr: max by (job, namespace, cluster) (fila_clock_offset_seconds) - min by (job, namespace, cluster) (fila_clock_offset_seconds) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the clocks of the nodes' machines differ by {{ $value }} s. Check NTP on each machine"
          runbook: "docs/operate/recovery.md#a-clock-was-wrong"
      - alert: FilaClusterTimeBehind
        expr: max by (job, namespace, cluster) (fila_cluster_time_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "cluster time is {{ $value | humanizeDuration }} behind the clocks, so older delays and ttls end late. Check the clocks, then run fila cluster catch-up --dry-run"
          runbook: "docs/operate/recovery.md#cluster-time-is-behind"
      - alert: FilaClusterTimeAhead
        # Only for a day after the clocks were set back, because cluster time stays ahead.
        expr: >-
          max by (job, namespace, cluster) (-fila_cluster_time_lag_seconds) > 60
          and max by (job, namespace, cluster) (max_over_time(fila_cluster_time_lag_seconds[1d]) - fila_cluster_time_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the clocks were set back, so cluster time is {{ $value | humanizeDuration }} ahead. Check that they are right"
          runbook: "docs/operate/recovery.md#cluster-time-is-ahead"

  # Work that is not done. Most rules pass on the nodes' own judgement, which fila status shows too.
  - name: fila-work
    rules:
      - record: fila:queue_problem
        expr: max by (job, namespace, cluster, queue, kind) (fila_queue_problem)
      # The longest wait in the queue of each problem. A queue without its own series gets that of the whole cluster.
      - record: fila:queue_problem_wait_seconds
        expr: >-
          0 * fila:queue_problem + ignoring (kind) group_left max by (job, namespace, cluster, queue) (fila_queue_oldest_task_age_seconds)
          or 0 * fila:queue_problem + ignoring (kind, queue) group_left max by (job, namespace, cluster) (fila_oldest_task_age_seconds)
      - alert: FilaTasksFail
        expr: max without (kind) (fila:queue_problem{kind="failing"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "most tasks of queue {{ $labels.queue }} fail. Find the cause with fila failure list"
          runbook: "docs/operate/troubleshooting.md#a-queues-tasks-are-failing"
      - alert: FilaTaskKeepsFailing
        expr: max without (kind) (fila:queue_problem{kind="few_failing"})
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "a task of queue {{ $labels.queue }} keeps failing, and no other has succeeded since. Find the cause with fila failure list"
          runbook: "docs/operate/troubleshooting.md#my-task-keeps-failing"
      - alert: FilaTasksExpire
        expr: >-
          max without (kind) (fila:queue_problem{kind="expiring"})
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind="failing"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "tasks of queue {{ $labels.queue }} reach their ttl before they run. Add workers, or raise the ttl"
          runbook: "docs/operate/troubleshooting.md#tasks-expire"
      - alert: FilaTasksDie
        # A new queue and one beyond the first 200 have only the cluster's counter.
        expr: >-
          (max by (job, namespace, cluster, queue) (increase(fila_queue_tasks_dead_total[15m])) > 0
          or on (job, namespace, cluster) max by (job, namespace, cluster) (increase(fila_tasks_dead_total[15m])) > 0)
          unless on (job, namespace, cluster, queue) ALERTS{alertname=~"FilaTasksFail|FilaTasksExpire", alertstate="firing"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "tasks of {{ with $labels.queue }}queue {{ . }}{{ else }}some queue{{ end }} became dead letters within 15 minutes. Find the cause with fila failure list, then redrive them"
          runbook: "docs/operate/troubleshooting.md#my-task-keeps-failing"
      - alert: FilaQueueFull
        expr: max without (kind) (fila:queue_problem{kind="refusing"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "queue {{ $labels.queue }} is full, and refuses new tasks. Add workers, remove its dead letters, or raise its limits"
          runbook: "docs/operate/troubleshooting.md#an-enqueue-fails-or-hangs"
      - alert: FilaQueueOverflows
        # If workers finish a task only every few minutes, the queue has the two problems in turn.
        expr: >-
          max without (kind) (fila:queue_problem{kind=~"refusing|partly_refusing"})
          and max without (kind) (max_over_time(fila:queue_problem{kind="partly_refusing"}[6m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "queue {{ $labels.queue }} refuses some tasks, because they arrive faster than workers make room. Add workers, or raise its limits"
          runbook: "docs/operate/troubleshooting.md#an-enqueue-fails-or-hangs"
      - alert: FilaGroupFull
        expr: >-
          max without (kind) (fila:queue_problem{kind="group_full"})
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind="refusing"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a group of queue {{ $labels.queue }} is at or near its limit of tasks, beyond which it refuses new ones. Find it with fila status"
          runbook: "docs/operate/troubleshooting.md#an-enqueue-fails-or-hangs"
      - alert: FilaQueueClosed
        expr: max without (kind) (fila:queue_problem{kind="paused_refusing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "queue {{ $labels.queue }} is paused for enqueues, but still gets some. Run fila queue resume {{ $labels.queue }}, or stop its producers"
          runbook: "docs/operate/troubleshooting.md#an-enqueue-fails-or-hangs"
      - alert: FilaClientsRefused
        # It waits for longer than it looks back, so that one burst of mistakes raises nothing.
        expr: >-
          sum by (job, namespace, cluster, reason) (increase(fila_rejections_total{
            reason=~"UNAUTHENTICATED|PERMISSION_DENIED|UPGRADE_NEEDED|SET_NOT_OPEN|JSON_LINE_REFUSED|.*(INVALID|_TOO_LARGE|_TOO_MANY|_OUT_OF_RANGE|_WITH|_NOT_ALLOWED|_MISSING).*"
          }[10m])) >= 3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "calls keep ending with {{ $labels.reason }}, and a retry won't help. Find the client, and correct its token or its request"
          runbook: "docs/operate/troubleshooting.md#clients-are-refused"
      - alert: FilaQueueHasNoWorker
        # Five minutes let an autoscaler start the first worker.
        expr: max without (kind) (fila:queue_problem{kind="no_worker"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "queue {{ $labels.queue }} has ready tasks and no worker. Start one, or check the queue's name in fila worker list"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      - alert: FilaWorkersStalled
        expr: >-
          max without (kind) (fila:queue_problem{kind="stalled"})
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind="failing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "tasks wait in queue {{ $labels.queue }}, and its workers finish none. Check them with fila worker list {{ $labels.queue }} --tasks"
          runbook: "docs/operate/troubleshooting.md#my-task-never-ends"
      - alert: FilaTasksWaitLong
        # Workers that come and go give a queue these problems in turn, so that none lasts long enough for its own alert.
        expr: >-
          max without (kind) (max_over_time(fila:queue_problem_wait_seconds{kind=~"slow|stalled|no_worker"}[2m])) > 600
          unless on (job, namespace, cluster, queue) ALERTS{alertname=~"FilaTasksFail|FilaQueueHasNoWorker|FilaWorkersStalled", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "tasks of queue {{ $labels.queue }} wait too long for a worker. Add workers, or ask fila queue stats what they wait for"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      - alert: FilaTasksReturned
        # Each return restarts a task's wait, so nodes see no problem. Leases begin and end, but neither as runs nor as snoozes.
        expr: >-
          max by (job, namespace, cluster, queue) (
            increase(fila_queue_task_wait_seconds_count[10m]) > ignoring (queue) group_left 5 + 2 * increase(fila_tasks_snoozed_total[10m])
            and increase(fila_queue_task_run_seconds_count[10m]) == 0
            and ignoring (state) min_over_time(fila_queue_tasks{state="leased"}[10m]) == 0)
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind=~"failing|no_worker|stalled|slow"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "workers of queue {{ $labels.queue }} take tasks, and return them all unstarted. Check whether they keep restarting"
          runbook: "docs/operate/troubleshooting.md#my-task-is-always-postponed"
      - alert: FilaLimitTooLow
        # A backlog that is fed in batches grows only from hour to hour, or from day to day.
        expr: >-
          max without (kind) (
            fila:queue_problem_wait_seconds{kind="limited"} > 600 and fila:queue_problem > fila:queue_problem offset 10m
            or fila:queue_problem_wait_seconds{kind="limited"} > 3600 and fila:queue_problem > fila:queue_problem offset 1h
              and fila:queue_problem offset 1h > fila:queue_problem offset 2h
            or fila:queue_problem_wait_seconds{kind="limited"} > 86400 and fila:queue_problem > fila:queue_problem offset 1d)
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind="failing"}
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "tasks arrive faster than the limits of queue {{ $labels.queue }} let them run. Check the limits with fila queue stats {{ $labels.queue }}"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      - alert: FilaTasksHeldBack
        expr: >-
          max without (kind) (fila:queue_problem_wait_seconds{kind="held_back"}) > 1800
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind="failing"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "a group of queue {{ $labels.queue }} has been held back for an hour. Find it with fila group list {{ $labels.queue }}"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      - alert: FilaQueuePaused
        # A paused queue without tasks has the value 1. One whose tasks wait for something else is paused only for enqueues.
        expr: >-
          max without (kind) (fila:queue_problem_wait_seconds{kind="paused"}) > 1800
          and on (job, namespace, cluster, queue) (fila:queue_problem{kind="paused"} > 1 or fila_queue_tasks{state="ready"} > 0)
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind=~"no_worker|stalled|slow|limited|held_back"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "tasks have waited for an hour in the paused queue {{ $labels.queue }}. Run fila queue resume {{ $labels.queue }}"
          runbook: "docs/operate/troubleshooting.md#my-task-is-not-delivered"
      - alert: FilaTaskRunsLong
        expr: >-
          max by (job, namespace, cluster, queue) (fila_queue_longest_lease_seconds) > 6 * 3600
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind="stalled"}
        labels: {severity: info}
        annotations:
          summary: "a task of queue {{ $labels.queue }} has run for {{ $value | humanizeDuration }}. Check fila worker list {{ $labels.queue }} --tasks, and set a time limit"
          runbook: "docs/operate/troubleshooting.md#my-task-never-ends"
      - alert: FilaTaskSnoozesLong
        # Nodes don't see such a task while it is ready.
        expr: max by (job, namespace, cluster, queue) (max_over_time(fila_queue_longest_snoozing_seconds[15m])) > 86400
        labels: {severity: info}
        annotations:
          summary: "a task of queue {{ $labels.queue }} is still being snoozed after {{ $value | humanizeDuration }}. Check what it waits for, and give such tasks a ttl"
          runbook: "docs/operate/troubleshooting.md#my-task-is-always-postponed"
      - alert: FilaTaskDebouncedLong
        expr: max by (job, namespace, cluster, queue) (fila_queue_longest_debounce_seconds) > 3600
        labels: {severity: info}
        annotations:
          summary: "a task of queue {{ $labels.queue }} has been replaced for {{ $value | humanizeDuration }}, and never ran. Give such tasks a max_delay"
          runbook: "docs/operate/troubleshooting.md#my-task-is-always-postponed"
      - alert: FilaScheduleStuck
        expr: >-
          max without (kind) (fila:queue_problem{kind="schedule_stuck"})
          unless on (job, namespace, cluster, queue) fila:queue_problem{kind=~"failing|few_failing|refusing|partly_refusing|no_worker|stalled|paused"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a schedule adds no tasks to queue {{ $labels.queue }}. Find the reason with fila schedule list"
          runbook: "docs/operate/troubleshooting.md#my-schedule-does-not-run"
      - alert: FilaSchedulePaused
        expr: max by (job, namespace, cluster, queue) (max_over_time(fila_queue_paused_schedules[5m]))
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "a schedule of queue {{ $labels.queue }} has been paused for a day. Find it with fila schedule list, and resume or delete it"
          runbook: "docs/operate/troubleshooting.md#my-schedule-does-not-run"
      - alert: FilaSetNotClosed
        # That is a day of the default abandon_after.
        expr: max by (job, namespace, cluster, queue) (fila_queue_set_idle_ratio) > 1 / 7
        labels: {severity: warning}
        annotations:
          summary: "an open set is idle, and will be abandoned without its follow-up in queue {{ $labels.queue }}. Find it with fila set list, and close it"
          runbook: "docs/operate/troubleshooting.md#my-set-does-not-finish"
      - alert: FilaSetFailed
        expr: max by (job, namespace, cluster, queue) (max_over_time(fila_queue_failed_sets[2m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a set has failed, so its follow-up in queue {{ $labels.queue }} does not come. Find it with fila set list. Redrive its members, or delete it"
          runbook: "docs/operate/troubleshooting.md#my-set-does-not-finish"
      - alert: FilaQueuesNotJudged
        expr: max by (job, namespace, cluster) (fila_health_incomplete) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "some queues can raise no alert: there are over 10,000, or one can't be read. Check fila status"
          runbook: "docs/operate/troubleshooting.md#some-queues-are-not-judged"
