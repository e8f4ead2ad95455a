# Alerts for a grid, each with its remedy. `critical`: clients are affected. `warning`: the next fault may affect them, or
# payments and emails are delayed.
groups:
  - name: grid
    rules:
      - alert: NodeAway
        expr: up{job="spacegrid"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: "`grid doctor` says why. The sale goes on as long as most nodes run. See operating/operations.md, Doctor's findings."

      # Without any node, no series is left for the other rules.
      - alert: NoNodeAnswers
        expr: count(up{job="spacegrid"}) unless count(grid_uptime_seconds)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of the grid answers."
          description: "Start the nodes, or check the network and the metrics token of Prometheus. See operating/operations.md, Doctor's findings."

      # The second series covers a partition whose replicas are all on lost nodes.
      - alert: PartitionWithoutLeader
        expr: max by (partition) (grid_replica_has_leader or grid_partition_reachable_replicas == 0) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partition {{ $labels.partition }} has no leader with a quorum, and takes no writes."
          description: "Bring nodes back until most of them run; `grid doctor` names those that are missing. If they are lost for good, salvage a backup. See operating/membership.md, Recover from a minority."

      - alert: BackupOld
        expr: min(grid_backup_age_seconds > 2 * grid_backup_interval_seconds + 600)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No backup covers the last {{ $value | humanizeDuration }}."
          description: "`grid doctor` has the error of the job `backup`. See operating/backup.md, When backups fail."

      - alert: StandbyBehind
        expr: standby_loss_seconds > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A promotion would lose the writes of the last {{ $value | humanizeDuration }}."
          description: "Check the pump with `grid doctor`, and then the replication. See operating/standby.md, Watch."

      - alert: StandbyUnproven
        expr: standby_rehearsal_failed == 1 or up{job="spacegrid-standby"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A promotion may fail: its rehearsal does, or nothing rehearses it."
          description: "`grid standby watch` prints the cause. See operating/standby.md, Watch."

      - alert: SlowWrites
        expr: histogram_quantile(0.99, sum by (le) (rate(grid_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One request in a hundred takes {{ $value | humanizeDuration }}."
          description: "Most often a disk or the network: `grid doctor` names a slow disk. See operating/operations.md, Disks."

      - alert: WorkRefused
        expr: sum by (reason) (rate(grid_overloaded_total[5m])) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Clients are told to come again later: {{ $labels.reason }}."
          description: "`queue`, `bytes` and `delay` are too many requests; `disk`, `backlog` and `clock` are findings of `grid doctor`. See operating/operations.md, Doctor's findings."

      - alert: ReplicaHalted
        expr: count by (partition, entry, step) (grid_replica_halted > 0)
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas of partition {{ $labels.partition }} have halted at entry {{ $labels.entry }}: {{ $labels.step }}."
          description: "`grid doctor` gives the command that skips or retries the entry. See operating/faulty-commands.md."

      - alert: MemoryLow
        expr: grid_memory_warning > 0 unless grid_memory_full > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The memory of {{ $labels.instance }} will soon be full."
          description: "Archive or delete data, add nodes, or raise the limit. See operating/memory.md."

      - alert: MemoryFull
        expr: grid_memory_full > 0
        labels: {severity: critical}
        annotations:
          summary: "The memory of {{ $labels.instance }} is full, so its partitions reject commands that add data."
          description: "Archive or delete data, add nodes, or raise the limit. See operating/memory.md."

      - alert: ReplicaUnloaded
        expr: grid_replica_unloaded > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot load its replica of partition {{ $labels.partition }}."
          description: "`grid doctor` gives the reason, usually a lack of memory. See operating/memory.md."

      - alert: ReplicaStopped
        expr: max by (partition, instance) (grid_replica_diverged + grid_replica_stopped) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has stopped its replica of partition {{ $labels.partition }}."
          description: "`grid doctor` says whether to rebuild it (`grid partition rebuild`) or to restart the node. See operating/operations.md, Replicas that differ."

      - alert: SnapshotFails
        expr: max by (instance) (grid_snapshot_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write a snapshot, so its log grows."
          description: "`grid doctor` names the cause. See reference/limits.md, Large requests and answers."

      - alert: EntityNearItsBudget
        expr: max by (partition) (grid_entity_budget_used_ratio) >= 0.7
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "An entity of partition {{ $labels.partition }} has used {{ $value | humanizePercentage }} of its byte budget."
          description: "`grid entities` names it. At 100 % it rejects additions. See reference/limits.md, Watching and raising a budget."

      # The gauge already allows for each job's grace period, and for jobs that have not run since a restart.
      - alert: JobUnhealthy
        expr: count by (name) (grid_job_unhealthy > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The background job {{ $labels.name }} fails, hangs or has stopped in {{ $value }} processes."
          description: "`grid doctor` gives the error and the remedy. See operating/operations.md, Background jobs."

      - alert: UnitRequestsOverdue
        expr: sum by (unit) (max by (unit, partition) (grid_unit_overdue_requests)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} requests of the unit {{ $labels.unit }} lack a final answer."
          description: "`grid unit requests {{ $labels.unit }}` lists them. Repair the receiver, or run `grid unit answer`. See operating/operations.md, Doctor's findings."

      - alert: UnitTasksFailed
        expr: sum by (unit) (max by (unit, partition) (grid_unit_failed_tasks)) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} timers and messages of the unit {{ $labels.unit }} have failed."
          description: "`grid unit logs {{ $labels.unit }}` has the errors. Deploy a fix, or run `grid unit retry` or `grid unit discard`. See operating/operations.md, Doctor's findings."

  - name: machines
    rules:
      - alert: LogNotWritable
        expr: grid_wal_writable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no commands: its log has no room, or its disk fails."
          description: "Make room, or replace the disk; `grid doctor` says which. See operating/operations.md, Disks."

      - alert: DiskNearlyFull
        expr: grid_disk_free_bytes < 2 ^ 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk."
          description: "Make room before it stops taking commands. If the log has grown, see whether the database is behind: `grid pump status`. See operating/operations.md, Disks."

      - alert: DiskFilling
        expr: predict_linear(grid_disk_free_bytes[15m], 4 * 3600) < 0 and grid_disk_free_bytes < 0.4 * grid_disk_bytes
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "At the current rate, the disk of {{ $labels.instance }} is full within four hours."
          description: "Find the files that grow, or enlarge the disk. See operating/operations.md, Disks."

      - alert: SlowDisk
        expr: grid_disk_fit_to_lead == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} leads nothing, for its disk is full or slow."
          description: "`grid doctor` says which. See operating/operations.md, Disks."

      - alert: DamagedFiles
        expr: grid_scrub_damaged_files > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged files."
          description: "It repairs them by itself while it runs: do not restart it before. Look after its disk. See operating/operations.md, Damaged files."

      - alert: ClockOff
        expr: abs(grid_clock_off_seconds) > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} from the grid's time."
          description: "Set it right; if it is right, `grid clock confirm`. See operating/operations.md, Clocks."

      - alert: CertificateEnds
        expr: min by (instance, certificate) (grid_certificate_seconds) < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} ({{ $labels.certificate }}) ends in {{ $value | humanizeDuration }}."
          description: "Put another in its place; it is taken up without a restart. `grid certs show` lists those of the nodes. See operating/security.md, TLS."

      - alert: FilesRunOut
        expr: process_open_fds > 0.8 * process_max_fds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} files and connections open, and few are left."
          description: "Raise the limit (LimitNOFILE in systemd), or add gateways. See operating/security.md, Limits."

  - name: database
    rules:
      - alert: DatabaseBehind
        expr: max by (partition) (pump_lag_seconds) > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The database lacks the last {{ $value | humanizeDuration }} of partition {{ $labels.partition }}."
          description: "The sale goes on, and reports are old. `grid doctor` says whether PostgreSQL is away, refuses, or is slow. See operating/database.md, When the database is behind."

      - alert: SalesSlowedForDatabase
        expr: max(grid_backlog_slows) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "New work is slowed, for too much waits for the database."
          description: "Bring the database back, or give it more room to write: `grid pump status`. See operating/database.md, When the database is behind."

      - alert: ChangesParked
        expr: max by (partition) (pump_parked_changes) > 0
        labels: {severity: warning}
        annotations:
          summary: "The database has refused {{ $value }} changes of partition {{ $labels.partition }}."
          description: "`grid pump dlq list` shows them. See operating/database.md, Dead letters."

      - alert: ExportBehind
        expr: max by (partition) (pump_export_lag_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The export of partition {{ $labels.partition }} to JetStream is {{ $value | humanizeDuration }} behind."
          description: "`grid export status` shows the error. See guides/change-feed.md, Monitor the export."

      - alert: ExportStreamLost
        expr: sum(increase(pump_export_refills_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The JetStream stream has lost its events, and the export has started over."
          description: "Set the stream's limits and create its consumers again. See guides/change-feed.md, A lost stream."

      - alert: ExportGap
        expr: sum by (partition) (increase(pump_export_gaps_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The JetStream stream lacks events of partition {{ $labels.partition }}."
          description: "Consumers should reload the current state. See guides/change-feed.md, Gaps."

  - name: money-and-mail
    rules:
      - alert: ProviderAway
        expr: max by (service) (grid_outside_trouble_seconds{service!~"mail|signal"}) >= 60
        labels: {severity: critical}
        annotations:
          summary: "The payment provider ({{ $labels.service }}) does not do what it is asked."
          description: "`grid doctor` names its host and the error. Payments and refunds go on by themselves once it is back. See guides/payments.md, Money that is stuck."

      - alert: MailServerAway
        expr: max(grid_outside_trouble_seconds{service="mail"}) >= 60
        labels: {severity: warning}
        annotations:
          summary: "The mail server takes no mails."
          description: "`grid doctor` names its host and the error. After an hour mails are given up: `grid outbox retry --all` sends them again. See guides/people.md, Sending."

      - alert: ReceiverAway
        expr: max(grid_outside_trouble_seconds{service="signal"}) >= 900
        labels: {severity: warning}
        annotations:
          summary: "A system that the grid tells of things does not take its signals."
          description: "`grid doctor` names its host and the error. Signals go on by themselves once it is back; after three days one is left out. See guides/webhooks.md."

      - alert: ErrandsStuck
        expr: sum by (kind) (grid_errands_stuck{kind!="signal"}) > 0 unless on () (max(grid_outside_trouble_seconds{service!="signal"}) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} errands ({{ $labels.kind }}) do not get done."
          description: "`grid outbox list` says what keeps each. See guides/payments.md, Money that is stuck."

      - alert: ErrandsGivenUp
        expr: max by (partition) (grid_errands_given_up) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} errands of partition {{ $labels.partition }} were given up, such as payments, refunds or mails."
          description: "`grid outbox list` says why; then `grid outbox retry` or `drop`. See guides/payments.md, Money that is stuck."
