# promtool test rules alerts_test.yml
#
# Each test has half an hour of health, of trouble, and of health again.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="tidelock"}
        values: 1x30 0x30 1x30
      - series: tidelock_has_leader{job="tidelock"}
        values: 1x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockNodeDown"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: up{job="tidelock"}
        values: 1x92
      - series: tidelock_has_leader{job="tidelock"}
        values: 1x30 0x30 1x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockNoLeader"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_peer_up
        values: 1x30 0x30 1x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockPeerUnreachable"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_leader_changes_total
        values: 0x30 0+100x30 3000x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockFrequentElections"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_peer_lag_entries
        values: 500x30 20000x30 500x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockFollowerLags"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_commit_index
        values: 500x30 20000x30 500x30
      - series: tidelock_applied_index
        values: 100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockApplyLags"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_quarantined
        values: 0x30 1x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockQuarantined"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_request_duration_seconds_bucket{kind="command",le="0.5"}
        values: 0+100x30 3000x30 3000+100x30
      - series: tidelock_request_duration_seconds_bucket{kind="command",le="10"}
        values: 0+100x92
      - series: tidelock_request_duration_seconds_bucket{kind="command",le="+Inf"}
        values: 0+100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockSlowCommands"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_sampled_requests_total{kind="command",outcome="busy"}
        values: 0x30 0+100x30 3000x30
      - series: tidelock_sampled_requests_total{kind="command",outcome="failed"}
        values: 0+100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockRequestsFail"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_queue_bytes
        values: 70x30 90x30 70x30
      - series: tidelock_queue_limit_bytes
        values: 100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockQueueNearLimit"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_sessions
        values: 70x30 90x30 70x30
      - series: tidelock_sessions_limit
        values: 100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockClientsNearLimit"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_disk_state{state="full"}
        values: 0x30 1x30 0x30
      - series: tidelock_disk_state{state="ok"}
        values: 1x30 0x30 1x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockDiskUnusable"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_write_stage_duration_seconds_bucket{stage="disk",le="0.1"}
        values: 0+100x30 3000x30 3000+100x30
      - series: tidelock_write_stage_duration_seconds_bucket{stage="disk",le="10"}
        values: 0+100x92
      - series: tidelock_write_stage_duration_seconds_bucket{stage="disk",le="+Inf"}
        values: 0+100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockDiskSlow"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_disk_free_bytes
        values: 20x30 5x30 20x30
      - series: tidelock_disk_size_bytes
        values: 100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockDiskSpaceLow"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_machine_growth_refused{machine="shop"}
        values: 0x30 1x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockGrowthRefused"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_memory_used_bytes
        values: 45x30 55x30 45x30
      - series: tidelock_memory_limit_bytes
        values: 100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMemoryLow"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_memory_used_bytes
        values: 10x30 30x30 10x30
      - series: tidelock_memory_limit_bytes
        values: 100x92
      - series: tidelock_memory_soft_limit_bytes
        values: 20x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMemoryLow"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_snapshot_failing
        values: 0x30 1x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockSnapshotsFail"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_script_command_max_steps{command="put"}
        values: 0+1x30 60+1x30 90x30
      - series: tidelock_script_steps_limit
        values: 100x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockCommandNearLimit"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_function_crashing{instance="a",machine="shop",function="buy",kind="command"}
        values: _x31 1x30 stale
      - series: tidelock_function_crashing{instance="b",machine="shop",function="buy",kind="command"}
        values: _x31 1x30 stale
      - series: tidelock_function_refusals_total{machine="shop",function="buy",kind="command",code="sold_out"}
        values: 0+1000x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockFunctionCrashes"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_certificate_expiry_timestamp_seconds
        values: 1300000x30 1200000x30 1300000x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockCertificateExpires"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_certificate_valid
        values: 1x30 0x30 1x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockCertificateInvalid"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_issuer_keys
        values: 1x30 0x30 1x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockIssuerWithoutKeys"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_backup_last_success_timestamp_seconds
        values: 0+60x30 1800x30 3720+60x30
      - series: tidelock_backup_interval_seconds
        values: 300x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockBackupOverdue"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_machine_has_leader{machine="a"}
        values: 1x30 0x30 1x30
      - series: tidelock_machine_has_leader{machine="b"}
        values: 1x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMachineNoLeader"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_machine_voters_down{machine="a"}
        values: 0x30 1x30 0x30
      - series: tidelock_machine_lag_entries{machine="b"}
        values: 0x30 20000x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMachinesWeakened"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_machine_failing{machine="a"}
        values: 0x30 1x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockReplicasFail"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_machine_script_limit_ratio{machine="a"}
        values: 0.1x54 0.9x37
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMachineNearLimit"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_machine_backup_last_success_timestamp_seconds{machine="a"}
        values: 1+60x30 1800x30 3720+60x30
      - series: tidelock_backup_interval_seconds
        values: 300x92
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMachineBackupOverdue"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_moves_pending
        values: 0x30 3x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockMovesStuck"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_unknown_replicas
        values: 0x30 1x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockUnknownReplicas"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }
