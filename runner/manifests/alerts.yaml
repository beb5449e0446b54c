# Prometheus rules for the watcher's /metrics and for the files of --metrics-file. `runner alerts` prints them.
#
# Several watchers of one cluster raise one alert, because `instance` and `pod` are dropped.
groups:
  - name: runner-clusters
    rules:
      # The watcher has already waited for a sign of life.
      - alert: RunnerVoterLost
        expr: max without (instance, pod) (runner_member_lost) == 1
        labels: {severity: warning}
        annotations:
          summary: "The voter {{ $labels.member }} of {{ $labels.etcd_cluster }} is lost"
          description: "The watcher's log says why it is not replaced. `runner status` shows the way on."
      # One watcher that sees a quorum proves it.
      - alert: RunnerQuorumLost
        expr: max without (instance, pod) (runner_has_quorum) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.etcd_cluster }} has no quorum"
          description: "The cluster accepts no writes. `runner status` shows the cause and the way on."
      - alert: RunnerClusterUnreachable
        expr: max without (instance, pod) (runner_cluster_reachable) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No voter of {{ $labels.etcd_cluster }} answers a watcher"
          description: "The cluster is down, or the watchers cannot connect to it. Their log has the error."
      - alert: RunnerNoVoterToSpare
        expr: |
          max without (instance, pod) (runner_healthy_voters < runner_voters and runner_healthy_voters == floor(runner_voters / 2) + 1)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.etcd_cluster }} stops if one more voter fails"
          description: "Bring the voter back that is not healthy, or replace it."
      - alert: RunnerTooFewVoters
        expr: max without (instance, pod) (runner_voters < runner_wanted_voters)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.etcd_cluster }} has fewer voters than are wanted"
          description: "Join a node, or correct the watcher's --voters."
      - alert: RunnerMemberUnhealthy
        expr: max without (instance, pod) (runner_member_healthy unless ignoring (role) runner_member_lost == 1) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.role }} {{ $labels.member }} of {{ $labels.etcd_cluster }} is not healthy"
          description: "It does not answer, knows no leader, or applies no new entries. `runner status` shows which."
      - alert: RunnerEtcdAlarm
        expr: max without (instance, pod) (runner_etcd_alarm) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.etcd_cluster }} has raised the alarm {{ $labels.alarm }}"
          description: "etcd refuses writes until it is disarmed. `runner status` shows what to do first."
      - alert: RunnerDataDiffers
        expr: max without (instance, pod) (runner_data_differs) == 1
        labels: {severity: critical}
        annotations:
          summary: "The voters of {{ $labels.etcd_cluster }} have different data"
          description: "Clients may get different keys from different members. `runner status` shows which members differ."
      # A member that the fence stops runs for a moment at each of its restarts.
      - alert: RunnerOldMemberRuns
        expr: max without (instance, pod) (max_over_time(runner_old_members_running[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "An old member of {{ $labels.etcd_cluster }} runs, and may be a second cluster"
          description: "A recovery has left that member behind. `runner status` shows how to clean its node."
      - alert: RunnerUnrecordedChange
        expr: max without (instance, pod) (runner_unrecorded_change) == 1
        labels: {severity: warning}
        annotations:
          summary: "The members or the policies of {{ $labels.etcd_cluster }} have changed, and runner has not recorded that"
          description: "Another tool may have got past the cluster's policy. `runner history` shows the change."
  - name: runner-watchers
    rules:
      - alert: RunnerWatcherDown
        expr: count by (job) (last_over_time(runner_build_info[1d])) unless count by (job) (runner_build_info)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No watcher of the job {{ $labels.job }} can be scraped"
          description: "Nobody reports or replaces lost voters."
      - alert: RunnerWatcherNotReady
        expr: runner_watcher_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The watcher {{ $labels.instance }} cannot read {{ $labels.etcd_cluster }}"
          description: "It promotes and replaces nobody there. Its log has the error."
      - alert: RunnerWatcherOverloaded
        expr: runner_watcher_overloaded == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The watcher {{ $labels.instance }} is overloaded"
          description: "It may not notice a lost voter. Give it more processor time, or fewer clusters."
      - alert: RunnerWatcherBlockedByPolicy
        expr: runner_watcher_blocked_by_policy == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The watcher {{ $labels.instance }} changes nothing in {{ $labels.etcd_cluster }} because of its policy"
          description: "Its policy cannot be used, or the cluster requires another one. Its log says which."
      - alert: RunnerCertificateExpiring
        expr: runner_client_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of the watcher {{ $labels.instance }} for {{ $labels.etcd_cluster }} ends within 30 days"
          description: "The members' certificates are often as old. Renew them with the tool that issued them."
  - name: runner-runs
    rules:
      - alert: RunnerRunStuck
        expr: runner_last_run_exit_status == 16 and time() - runner_last_run_timestamp_seconds < 86400
        labels: {severity: critical}
        annotations:
          summary: "The last {{ $labels.operation }} on {{ $labels.instance }} is stuck"
          description: "An operator must act. The run's last message says what to do."
      # A watcher tries again within seconds. 130 is an interruption.
      - alert: RunnerRunFailed
        expr: runner_last_run_exit_status != 0 != 16 != 130 and time() - runner_last_run_timestamp_seconds < 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last {{ $labels.operation }} on {{ $labels.instance }} ended with the exit status {{ $value }}"
          description: "The run's last message has the cause."
