# promtool test rules alerts_test.yml
#
# Each test has half an hour of health, of trouble, and of health again.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: tidelock_findings{job="tidelock",instance="a",cause="down",severity="error"}
        values: 0x30 1x30 0x30
      - series: tidelock_findings{job="tidelock",instance="b",cause="down",severity="error"}
        values: 0x30 2x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname, cause) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockError",cause="down"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

  - interval: 1m
    input_series:
      - series: tidelock_findings{job="tidelock",instance="a",cause="token_ends",severity="warning"}
        values: 0x30 1x30 0x30
      - series: tidelock_findings{job="tidelock",instance="b",cause="token_ends",severity="warning"}
        values: 0x30 2x30 0x30
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname, cause) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockWarning",cause="token_ends"}', value: 1 }]
      - { eval_time: 90m, expr: ALERTS }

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
      - series: tidelock_backup_lost{machine="a"}
        values: 0x35 1x30 0x25
    promql_expr_test:
      - { eval_time: 30m, expr: ALERTS }
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="TidelockBackupLost"}', value: 1 }]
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
