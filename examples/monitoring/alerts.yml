# Alerts for Tidelock. Each cluster, with its gateways, is a job whose name begins with tidelock.
groups:
  - name: tidelock
    rules:
      - alert: TidelockNodeDown
        expr: up{job=~"tidelock.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Run raft-client cluster why.

      - alert: TidelockNoLeader
        expr: max by (job) (up{job=~"tidelock.*"}) unless on (job) tidelock_has_leader == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader"
          description: Nothing can be written. Run raft-client cluster why.

      - alert: TidelockPeerUnreachable
        expr: tidelock_peer_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} does not answer its leader"
          description: Fewer nodes may fail now. Run raft-client cluster why.

      - alert: TidelockFrequentElections
        expr: max by (job) (increase(tidelock_leader_changes_total[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} changes its leader often"
          description: Look for slow disks, lost packets and busy processors.

      - alert: TidelockFollowerLags
        expr: tidelock_peer_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} lags behind"
          description: Check its disk and its network.

      - alert: TidelockApplyLags
        expr: tidelock_commit_index - tidelock_applied_index > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} applies entries too slowly"
          description: Look for an expensive command in tidelock_script_command_steps.

      - alert: TidelockQuarantined
        expr: tidelock_quarantined == 1
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} differs from the majority's"
          description: Run tidelock diag, then raft-client cluster why.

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

      - alert: TidelockDiskUnusable
        expr: tidelock_disk_state{state!="ok"} == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is {{ $labels.state }}"
          description: The node stores no entries and does not lead. Run raft-client cluster why.

      - alert: TidelockDiskSlow
        expr: histogram_quantile(0.99, rate(tidelock_write_stage_duration_seconds_bucket{stage="disk"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: Give the data directory a faster disk, or one of its own.

      - alert: TidelockGrowthRefused
        expr: tidelock_growth_refused == 1 or tidelock_machine_growth_refused == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Disk or memory has no room for a machine of {{ $labels.instance }} to grow"
          description: Delete keys, add space or memory, or move the machine; see raft-client cluster why.

      - alert: TidelockMemoryLow
        expr: |
          tidelock_memory_used_bytes > tidelock_memory_limit_bytes / 2
          or tidelock_memory_used_bytes > tidelock_memory_soft_limit_bytes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The memory of {{ $labels.instance }} is nearly full"
          description: Add memory or delete keys. From about 60% of the limit on, large machines cannot grow.

      - alert: TidelockDiskSpaceLow
        expr: |
          tidelock_disk_free_bytes / tidelock_disk_size_bytes < 0.1
          or tidelock_disk_free_bytes < 2 * tidelock_snapshot_size_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: Free some space. Without room for a snapshot, the log is not cut.

      - alert: TidelockSnapshotsFail
        expr: tidelock_snapshot_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot take snapshots"
          description: Its log grows. Run raft-client cluster why.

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

      - alert: TidelockFunctionCrashes
        expr: max by (job, machine, function) (tidelock_function_crashing) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The function {{ $labels.function }} of machine {{ $labels.machine }} of {{ $labels.job }} keeps crashing"
          description: "Run raft-client script logs {{ $labels.function }} --errors --on-machine {{ $labels.machine }}."

      - alert: TidelockCertificateExpires
        expr: tidelock_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within 14 days"
          description: Replace the file. New connections use it without a restart.

      - alert: TidelockCertificateInvalid
        expr: tidelock_certificate_valid == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} cannot be used"
          description: Run raft-client cluster why.

      - alert: TidelockIssuerWithoutKeys
        expr: tidelock_issuer_keys == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses the end users of {{ $labels.issuer }}"
          description: Run raft-client cluster why.

      - alert: TidelockBackupOverdue
        expr: |
          time() - max by (job) (tidelock_backup_last_success_timestamp_seconds)
          > 2 * max by (job) (tidelock_backup_interval_seconds)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no recent backup"
          description: The logs of the nodes have the error.

      - alert: TidelockMachineNoLeader
        expr: max by (job, machine) (tidelock_machine_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The machine {{ $labels.machine }} of {{ $labels.job }} has no leader"
          description: Nothing can be written to it. Run raft-client cluster why.

      - alert: TidelockMachinesWeakened
        expr: |
          count by (job) (
            tidelock_machine_voters_down > 0
            or tidelock_machine_lag_entries > 10000
            or tidelock_machine_commit_index - tidelock_machine_applied_index > 10000
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} replicas or machines of {{ $labels.job }} lag or lack a voter"
          description: Fewer nodes may fail now. Run raft-client cluster why.

      - alert: TidelockReplicasFail
        expr: count by (job, instance) (tidelock_machine_failing == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} fail"
          description: Run raft-client cluster why.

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
          description: Run raft-client cluster why.

      - alert: TidelockMovesStuck
        expr: max by (job) (tidelock_moves_pending > 0 and changes(tidelock_moves_pending[15m]) == 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "No move of a replica in {{ $labels.job }} has ended for 20 minutes"
          description: Run raft-client cluster why.

      - alert: TidelockUnknownReplicas
        expr: tidelock_unknown_replicas > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has replicas that the directory does not know"
          description: They are kept. Run raft-client cluster why.
