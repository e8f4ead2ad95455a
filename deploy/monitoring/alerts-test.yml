# What each rule fires for, and that no other does: `promtool test rules alerts-test.yml`.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'up{job="spacegrid"}', values: '1x30'}
      - {series: 'grid_uptime_seconds', values: '0+60x30'}
      - {series: 'grid_partition_reachable_replicas{partition="0"}', values: '3x30'}
      - {series: 'grid_replica_has_leader{partition="0"}', values: '1x30'}
      - {series: 'grid_commit_seconds_bucket{le="0.005"}', values: '0+60x30'}
      - {series: 'grid_commit_seconds_bucket{le="+Inf"}', values: '0+60x30'}
      - {series: 'grid_overloaded_total{reason="queue"}', values: '0x30'}
      - {series: 'grid_replica_diverged{partition="0"}', values: '0x30'}
      - {series: 'grid_replica_stopped{partition="0"}', values: '0x30'}
      - {series: 'grid_wal_writable', values: '1x30'}
      - {series: 'grid_disk_free_bytes', values: '99999999999x30'}
      - {series: 'grid_disk_fit_to_lead', values: '1x30'}
      - {series: 'grid_scrub_damaged_files', values: '0x30'}
      - {series: 'grid_clock_off_seconds', values: '0x30'}
      - {series: 'grid_certificate_seconds{certificate="node"}', values: '8640000x30'}
      - {series: 'process_open_fds', values: '100x30'}
      - {series: 'process_max_fds', values: '1000x30'}
      - {series: 'pump_lag_seconds{partition="0"}', values: '0.1x30'}
      - {series: 'grid_backlog_slows', values: '0x30'}
      - {series: 'pump_parked_changes{partition="0"}', values: '0x30'}
      - {series: 'grid_outside_trouble_seconds{service="stripe"}', values: '0x30'}
      - {series: 'grid_outside_trouble_seconds{service="mail"}', values: '0x30'}
      - {series: 'grid_errands_stuck{kind="refund"}', values: '0x30'}
      - {series: 'grid_errands_given_up{partition="0"}', values: '0x30'}
    promql_expr_test:
      - expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m

  - name: an old backup, also after the node that took it is gone
    interval: 1m
    input_series:
      - {series: 'grid_backup_age_seconds{instance="a"}', values: '7200+60x3'}
      - {series: 'grid_backup_interval_seconds{instance="a"}', values: '3600x3'}
      - {series: 'grid_backup_age_seconds{instance="b"}', values: '7200+60x20'}
      - {series: 'grid_backup_interval_seconds{instance="b"}', values: '3600x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="BackupOld"}', value: 1}]}

  - name: a standby that falls behind, and then fails its rehearsal
    interval: 1m
    input_series:
      - {series: 'standby_loss_seconds', values: '2 2 62 122 182 242 2x30'}
      - {series: 'standby_rehearsal_failed', values: '0x9 1x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="StandbyBehind"}', value: 1}]}
      - {expr: *firing, eval_time: 20m}
      - {expr: *firing, eval_time: 28m, exp_samples: [{labels: '{alertname="StandbyUnproven"}', value: 1}]}

  - name: a node that is away
    interval: 1m
    input_series:
      - {series: 'up{job="spacegrid",instance="a"}', values: '1 0x9'}
      - {series: 'up{job="spacegrid",instance="b"}', values: '1x10'}
      - {series: 'grid_uptime_seconds{instance="b"}', values: '0+60x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="NodeAway"}', value: 1}]}

  - name: all nodes are down, and only a standalone gateway answers
    interval: 1m
    input_series:
      - {series: 'up{job="spacegrid",instance="a"}', values: '1 0x9'}
      - {series: 'grid_uptime_seconds{instance="a"}', values: '60 stale'}
      - {series: 'up{job="spacegrid",instance="gateway"}', values: '1x10'}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: [{labels: '{alertname="NodeAway"}', value: 1}, {labels: '{alertname="NoNodeAnswers"}', value: 1}]

  - name: a partition with no replica left, and one that only a cut-off node misses
    interval: 1m
    input_series:
      - {series: 'grid_partition_reachable_replicas{partition="0",instance="a"}', values: '0x10'}
      - {series: 'grid_partition_reachable_replicas{partition="0",instance="b"}', values: '0x10'}
      - {series: 'grid_partition_reachable_replicas{partition="1",instance="a"}', values: '0x10'}
      - {series: 'grid_partition_reachable_replicas{partition="1",instance="b"}', values: '1x10'}
      - {series: 'grid_replica_has_leader{partition="1",instance="b"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="PartitionWithoutLeader"}', value: 1}]}

  - name: a partition of which no replica knows a leader
    interval: 1m
    input_series:
      - {series: 'grid_replica_has_leader{partition="0",instance="a"}', values: '0x10'}
      - {series: 'grid_replica_has_leader{partition="0",instance="b"}', values: '0x10'}
      - {series: 'grid_replica_has_leader{partition="1",instance="a"}', values: '0x10'}
      - {series: 'grid_replica_has_leader{partition="1",instance="b"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="PartitionWithoutLeader"}', value: 1}]}

  - name: commits that take a second
    interval: 1m
    input_series:
      - {series: 'grid_commit_seconds_bucket{le="0.5"}', values: '0x20'}
      - {series: 'grid_commit_seconds_bucket{le="1"}', values: '0+60x20'}
      - {series: 'grid_commit_seconds_bucket{le="+Inf"}', values: '0+60x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="SlowWrites"}', value: 1}]}

  - name: requests that are refused
    interval: 1m
    input_series:
      - {series: 'grid_overloaded_total{reason="queue"}', values: '0+120x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="WorkRefused"}', value: 1}]}

  - name: a replica that differs
    interval: 1m
    input_series:
      - {series: 'grid_replica_diverged{partition="0",instance="a"}', values: '1x10'}
      - {series: 'grid_replica_stopped{partition="0",instance="a"}', values: '0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="ReplicaStopped"}', value: 1}]}

  - name: a halted replica
    interval: 1m
    input_series:
      - {series: 'grid_replica_halted{partition="0",entry="7",step="a deadline"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="ReplicaHalted"}', value: 1}]}

  - name: little memory
    interval: 1m
    input_series:
      - {series: 'grid_memory_warning', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="MemoryLow"}', value: 1}]}

  - name: full memory
    interval: 1m
    input_series:
      - {series: 'grid_memory_warning', values: '1x10'}
      - {series: 'grid_memory_full', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="MemoryFull"}', value: 1}]}

  - name: a replica that does not fit
    interval: 1m
    input_series:
      - {series: 'grid_replica_unloaded{partition="0"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="ReplicaUnloaded"}', value: 1}]}

  - name: a replica that has stopped
    interval: 1m
    input_series:
      - {series: 'grid_replica_diverged{partition="0",instance="a"}', values: '0x10'}
      - {series: 'grid_replica_stopped{partition="0",instance="a"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="ReplicaStopped"}', value: 1}]}

  - name: a log without room
    interval: 1m
    input_series:
      - {series: 'grid_wal_writable', values: '0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="LogNotWritable"}', value: 1}]}

  - name: a disk with half a gibibyte
    interval: 1m
    input_series:
      - {series: 'grid_disk_free_bytes', values: '536870912x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: [{labels: '{alertname="DiskNearlyFull"}', value: 1}]}

  - name: a slow disk
    interval: 1m
    input_series:
      - {series: 'grid_disk_fit_to_lead', values: '0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: [{labels: '{alertname="SlowDisk"}', value: 1}]}

  - name: a damaged file
    interval: 1m
    input_series:
      - {series: 'grid_scrub_damaged_files', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="DamagedFiles"}', value: 1}]}

  - name: a clock that is behind
    interval: 1m
    input_series:
      - {series: 'grid_clock_off_seconds', values: '-20x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="ClockOff"}', value: 1}]}

  - name: a certificate with ten days left
    interval: 1m
    input_series:
      - {series: 'grid_certificate_seconds{certificate="ca"}', values: '864000x10'}
      - {series: 'grid_certificate_seconds{certificate="node"}', values: '8640000x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="CertificateEnds"}', value: 1}]}

  - name: nearly all files open
    interval: 1m
    input_series:
      - {series: 'process_open_fds', values: '900x10'}
      - {series: 'process_max_fds', values: '1000x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: [{labels: '{alertname="FilesRunOut"}', value: 1}]}

  - name: a database that is away
    interval: 1m
    input_series:
      - {series: 'pump_lag_seconds{partition="0"}', values: '0+60x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="DatabaseBehind"}', value: 1}]}

  - name: a sale that waits for the database
    interval: 1m
    input_series:
      - {series: 'grid_backlog_slows', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="SalesSlowedForDatabase"}', value: 1}]}

  - name: a change that the database refused
    interval: 1m
    input_series:
      - {series: 'pump_parked_changes{partition="0"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="ChangesParked"}', value: 1}]}

  - name: a deleted stream
    interval: 1m
    input_series:
      - {series: 'pump_export_refills_total{partition="0"}', values: '0x10 1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="ExportStreamLost"}', value: 1}]}

  - name: a broker that is down, and a gap afterwards
    interval: 1m
    input_series:
      - {series: 'pump_export_lag_seconds{partition="0"}', values: '0+60x10 0x10'}
      - {series: 'pump_export_gaps_total{partition="0"}', values: '0x10 1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 9m, exp_samples: [{labels: '{alertname="ExportBehind"}', value: 1}]}
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="ExportGap"}', value: 1}]}

  - name: a provider that is away, and refunds with it
    interval: 1m
    input_series:
      - {series: 'grid_outside_trouble_seconds{service="stripe"}', values: '0+60x30'}
      - {series: 'grid_outside_trouble_seconds{service="mail"}', values: '0x30'}
      - {series: 'grid_errands_stuck{kind="refund"}', values: '3x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m, exp_samples: [{labels: '{alertname="ProviderAway"}', value: 1}]}

  - name: a mail server that is away
    interval: 1m
    input_series:
      - {series: 'grid_outside_trouble_seconds{service="stripe"}', values: '0x30'}
      - {series: 'grid_outside_trouble_seconds{service="mail"}', values: '0+60x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m, exp_samples: [{labels: '{alertname="MailServerAway"}', value: 1}]}

  - name: a receiver of signals that is away, and refunds that a provider refuses meanwhile
    interval: 1m
    input_series:
      - {series: 'grid_outside_trouble_seconds{service="stripe"}', values: '0x30'}
      - {series: 'grid_outside_trouble_seconds{service="signal"}', values: '0+60x30'}
      - {series: 'grid_errands_stuck{kind="signal"}', values: '1x30'}
      - {series: 'grid_errands_stuck{kind="refund"}', values: '0x8 3x22'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="ReceiverAway"}', value: 1}]}
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="ReceiverAway"}', value: 1}, {labels: '{alertname="ErrandsStuck"}', value: 1}]

  - name: refunds that a provider refuses
    interval: 1m
    input_series:
      - {series: 'grid_outside_trouble_seconds{service="stripe"}', values: '0x30'}
      - {series: 'grid_errands_stuck{kind="refund"}', values: '3x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m, exp_samples: [{labels: '{alertname="ErrandsStuck"}', value: 1}]}

  - name: a unit's request that is stuck until an operator answers it
    interval: 1m
    input_series:
      - {series: 'grid_unit_overdue_requests{partition="0", unit="bank", instance="a"}', values: '1x9 0x5'}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: []}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="UnitRequestsOverdue"}', value: 1}]}
      - {expr: *firing, eval_time: 12m, exp_samples: []}

  - name: a unit's timer that fails, a change of leader, and a retry
    interval: 1m
    input_series:
      - {series: 'grid_unit_failed_tasks{partition="0", unit="parking", instance="a"}', values: '0x4 1x4 stale'}
      - {series: 'grid_unit_failed_tasks{partition="0", unit="parking", instance="b"}', values: '_x10 1x4 0x5'}
      - {series: 'grid_unit_failed_tasks{partition="0", unit="counter", instance="a"}', values: '0x9 stale'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="UnitTasksFailed"}', value: 1}]}
      - {expr: *firing, eval_time: 18m, exp_samples: []}

  - name: a job that fails briefly, and one that keeps failing after it has moved to another node
    interval: 1m
    input_series:
      - {series: 'grid_job_unhealthy{name="sql_views", instance="a"}', values: '1x2 0x20'}
      - {series: 'grid_job_unhealthy{name="log_archive", instance="a"}', values: '0x4 1x3 0x14'}
      - {series: 'grid_job_unhealthy{name="log_archive", instance="b"}', values: '0x8 1x5 0x8'}
      - {series: 'grid_job_last_success_timestamp_seconds{name="archive_purge", instance="a"}', values: '0x23'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="JobUnhealthy"}', value: 1}]}
      - {expr: *firing, eval_time: 17m, exp_samples: []}

  - name: a disk that fills steadily, and one that gets a single large file
    interval: 1m
    input_series:
      - {series: 'grid_disk_free_bytes{instance="a"}', values: '30000000000-200000000x40'}
      - {series: 'grid_disk_free_bytes{instance="b"}', values: '30000000000x4 10000000000x35'}
      - {series: 'grid_disk_bytes{instance="a"}', values: '100000000000x40'}
      - {series: 'grid_disk_bytes{instance="b"}', values: '100000000000x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 26m, exp_samples: [{labels: '{alertname="DiskFilling"}', value: 1}]}

  - name: a payment that was given up
    interval: 1m
    input_series:
      - {series: 'grid_errands_given_up{partition="0"}', values: '1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="ErrandsGivenUp"}', value: 1}]}

  - name: an entity that fills up, and later a snapshot that fails
    interval: 1m
    input_series:
      - {series: 'grid_entity_budget_used_ratio{partition="0", instance="a"}', values: '0.69x5 0.7x15'}
      - {series: 'grid_entity_budget_used_ratio{partition="0", instance="b"}', values: '0x21'}
      - {series: 'grid_snapshot_failing{partition="0", instance="b"}', values: '0x10 1x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="EntityNearItsBudget"}', value: 1}]}
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="EntityNearItsBudget"}', value: 1}, {labels: '{alertname="SnapshotFails"}', value: 1}]
