# Alerts for Tidelock. Each cluster, with its gateways, is a job whose name begins with tidelock.
groups:
  - name: tidelock
    rules:
      # The findings of cluster why. To accept one, silence its label cause.
      - alert: TidelockError
        expr: max by (job, cause) (tidelock_findings{severity="error"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has the error {{ $labels.cause }}"
          description: Run tidelock cluster why.

      - alert: TidelockWarning
        expr: max by (job, cause) (tidelock_findings{severity="warning", cause!="learner_gone"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has the warning {{ $labels.cause }}"
          description: Run tidelock cluster why.

      # The others need no answer from a node, or watch what cluster why does not.
      - alert: TidelockNodeDown
        expr: up{job=~"tidelock.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Run tidelock cluster why.

      - alert: TidelockNoLeader
        expr: max by (job) (up{job=~"tidelock.*"}) unless on (job) tidelock_has_leader == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader"
          description: Nothing can be written. Run tidelock cluster why.

      - alert: TidelockFrequentElections
        expr: max by (job) (increase(tidelock_leader_changes_total[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} changes its leader often"
          description: Look for slow disks, lost packets and busy CPUs.

      - alert: TidelockSlowCommands
        expr: histogram_quantile(0.99, rate(tidelock_request_duration_seconds_bucket{kind="command"}[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Commands at {{ $labels.instance }} are slow"
          description: Find the slow stage in tidelock_write_stage_duration_seconds.

      - alert: TidelockRequestsFail
        expr: |
          sum by (job, instance) (rate(tidelock_sampled_requests_total{kind!="other", outcome!~"ok|failed|denied"}[5m]))
          / sum by (job, instance) (rate(tidelock_sampled_requests_total{kind!="other"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not carry out requests"
          description: The label outcome of tidelock_sampled_requests_total says why.

      - alert: TidelockQueueNearLimit
        expr: |
          tidelock_queue_length / tidelock_queue_length_limit > 0.8
          or tidelock_queue_bytes / tidelock_queue_limit_bytes > 0.8
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.queue }} of {{ $labels.instance }} is nearly full"
          description: Reduce the load. At the limit, clients get the error busy.

      - alert: TidelockClientsNearLimit
        expr: |
          tidelock_client_connections / tidelock_client_connections_limit > 0.8
          or tidelock_sessions / tidelock_sessions_limit > 0.8
          or tidelock_idempotency_keys / tidelock_idempotency_keys_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has too many connections, sessions or idempotency keys"
          description: Look for clients that open a connection or a session for each request.

      - alert: TidelockDiskSlow
        expr: histogram_quantile(0.99, rate(tidelock_write_stage_duration_seconds_bucket{stage="disk"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: Give the data directory a faster disk, or one of its own.

      - alert: TidelockCommandNearLimit
        expr: |
          max by (job, command) (
            tidelock_script_command_max_steps / ignoring (command) group_left tidelock_script_steps_limit > 0.8
            and delta(tidelock_script_command_max_steps[15m]) > 0
            or tidelock_script_command_max_memory_bytes / ignoring (command) group_left tidelock_script_memory_limit_bytes > 0.8
            and delta(tidelock_script_command_max_memory_bytes[15m]) > 0
          )
        labels: { severity: warning }
        annotations:
          summary: "The command {{ $labels.command }} of {{ $labels.job }} is near its limit of steps or memory"
          description: Make it do less in one call, or raise the limits in the script.

      - alert: TidelockBackupOverdue
        expr: |
          time() - max by (job) (tidelock_backup_last_success_timestamp_seconds)
          > 2 * max by (job) (tidelock_backup_interval_seconds)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no recent backup"
          description: Run tidelock cluster why.

      - alert: TidelockBackupLost
        expr: max by (job) (tidelock_backup_lost) == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The backup location of {{ $labels.job }} has lost a backup"
          description: Check that its volume is mounted, and run tidelock cluster why.

      - alert: TidelockMachineNearLimit
        expr: |
          max by (job, machine) (
            tidelock_machine_script_limit_ratio > 0.8 and delta(tidelock_machine_script_limit_ratio[15m]) > 0
          )
        labels: { severity: warning }
        annotations:
          summary: "A command of the machine {{ $labels.machine }} of {{ $labels.job }} is near its limit of steps or memory"
          description: Make it do less in one call, or raise the limits in the script.

      - alert: TidelockMachineBackupOverdue
        expr: |
          time() - max by (job, machine) (tidelock_machine_backup_last_success_timestamp_seconds > 0)
          > on (job) group_left 2 * max by (job) (tidelock_backup_interval_seconds)
          or max by (job, machine) (tidelock_machine_backup_last_success_timestamp_seconds) == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The machine {{ $labels.machine }} of {{ $labels.job }} has no recent backup"
          description: Run tidelock cluster why.
