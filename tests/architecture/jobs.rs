//! Checks that no background job bypasses `grid::jobs`, and that a test breaks each job's dependency.

use std::collections::BTreeSet;
use std::fs;

use super::{crates, root, sources};

/// The files and folders that may spawn a task or a thread themselves.
const MAY_SPAWN: &[&str] = &[
    // These spawn the tasks of registered jobs.
    "cli/platform/src/commands/server/outbox_runner.rs",
    "cli/platform/src/process/runtime.rs",
    "cli/platform/src/security/audit_log.rs",
    "data-pump/src/export/mod.rs",
    "data-pump/src/pump/mod.rs",
    "data-pump/src/pump/service_stats/uploads.rs",
    "gateway/src/tasks.rs",
    "grid/src/client/connection.rs",
    "grid/src/jobs/registry.rs",
    "grid/src/node/background_tasks.rs",
    // The log, consensus and the transport: a failure stops the node, or shows as a lost peer or replica.
    "grid/src/node/resources.rs",
    "grid/src/platform/",
    "grid/src/raft/",
    "grid/src/transport/",
    "grid/src/wal/",
    // Work for one request or connection.
    "apps/api/src/accounts/hashing.rs",
    "apps/api/src/payments/webhooks.rs",
    "apps/sql/src/ended/mod.rs",
    "cli/platform/src/monitor/routes.rs",
    "gateway/src/admin/history.rs",
    "gateway/src/connection/accept.rs",
    "gateway/src/connection/console_socket.rs",
    "gateway/src/connection/http/discard.rs",
    "gateway/src/connection/upgrade.rs",
    "gateway/src/connection/watches.rs",
    "grid/src/client/commands.rs",
    "grid/src/cluster/elastic/requests.rs",
    "grid/src/cluster/spool_files.rs",
    "grid/src/coalescer.rs",
    "grid/src/replica/member/submission.rs",
    "grid/src/replica/state.rs",
    "grid/src/service/",
    // One step of a job, or of a node's start.
    "cli/platform/src/commands/server/node.rs",
    "cli/platform/src/recovery/offsite/",
    "data-pump/outbox/src/runner/queues.rs",
    "data-pump/src/pump/shared.rs",
    "gateway/src/topics/delivery.rs",
    "grid/src/cluster/applier.rs",
    "grid/src/cluster/reconciler.rs",
    "grid/src/memory/guard.rs",
    "grid/src/node/start.rs",
    "grid/src/recovery/supervisor.rs",
    // Commands, the supervision of processes, and the demo.
    "apps/commands/src/showcase/",
    "apps/integrations/providers/src/sandbox/",
    "cli/platform/src/commands/cluster/join.rs",
    "cli/platform/src/commands/server/process.rs",
    "cli/platform/src/commands/standby/watch.rs",
    "cli/platform/src/recovery/restore_partitions.rs",
    "cli/platform/src/supervise/child.rs",
    "cli/shared/src/streams.rs",
    "data-pump/src/audit/verify/mod.rs",
    "data-pump/src/bare_rate.rs",
    "data-pump/src/database/",
];

/// End-to-end tests, each with the jobs whose dependency it breaks and repairs.
const BROKEN_IN: &[(&str, &str)] = &[
    (
        "the_doctor_names_each_job_whose_database_or_table_is_missing",
        "sql_writer sql_clock sql_retention sql_safeguards sql_views log_archive audit_roots archive_by_age \
         archive_purge archive_reads archive_reload archive_copies",
    ),
    (
        "the_doctor_names_each_job_whose_files_are_unusable",
        "snapshots audit_log clock_mark identity_keys gateway_certificate peer_certificates video",
    ),
    (
        "provider_and_mail_outages_are_reported_until_they_end",
        "payments notifications",
    ),
    (
        "operators_repair_a_unit_and_nothing_is_lost_or_rounded",
        "webhooks",
    ),
    (
        "a_request_gets_its_late_answer_once_the_secret_is_corrected",
        "unit_requests",
    ),
    (
        "a_node_and_a_gateway_that_leave_during_a_database_outage_lose_no_record",
        "purchase_upload purchase_spool request_statistics handover",
    ),
    (
        "the_driver_resizes_a_statefulset_and_never_stops_a_member",
        "autoscaler autoscaler_driver",
    ),
    (
        "tokens_outlive_the_quorum_and_a_restart_until_they_are_revoked",
        "operator_tokens disk_reports",
    ),
    (
        "the_export_resumes_after_a_rejection_a_purge_and_a_restore_from_the_database",
        "export",
    ),
    (
        "a_gateway_receives_queries_and_traces_only_as_much_as_its_clients_need",
        "tracing",
    ),
    (
        "scheduled_backups_outlast_a_failing_store_and_a_dying_node",
        "backup",
    ),
    (
        "the_doctor_names_an_unusable_secret_and_its_service",
        "secrets captcha",
    ),
    (
        "the_doctor_names_a_transfer_that_fails_again_and_again",
        "snapshot_transfers",
    ),
    (
        "a_gateway_and_a_command_with_a_wrong_clock_use_the_grids_time",
        "machine_clock",
    ),
    (
        "a_node_serves_only_with_the_keys_of_the_grids_step_or_a_neighbouring_one",
        "keys",
    ),
];

/// The jobs with a dependency that a restored grid runs before its release. They use only its own disks, processes and database,
/// read public keys, verify a CAPTCHA, or send traces.
const NOT_HELD: &str = "archive_by_age archive_copies archive_purge archive_reads archive_reload audit_log audit_roots autoscaler \
    autoscaler_driver clock_mark disk_reports gateway_certificate handover identity_keys log_archive operator_tokens \
    peer_certificates purchase_spool purchase_upload request_statistics snapshots sql_clock sql_retention sql_views sql_writer \
    tracing video captcha keys machine_clock secrets snapshot_transfers sql_safeguards";

/// The path and the code of each file of the server, without its tests.
fn server_code() -> Vec<(String, String)> {
    let is_server = |folder: &String| {
        let layers = ["apps", "cli", "data-pump", "gateway", "grid"];
        layers.contains(&folder.split('/').next().unwrap_or_default())
    };
    let mut files = Vec::new();
    for folder in crates().into_iter().filter(is_server) {
        for path in sources(&root().join(folder).join("src")) {
            let name = path
                .strip_prefix(root())
                .expect("inside")
                .display()
                .to_string();
            let of_tests = ["tests/", "tests.rs", "/fuzzing/"];
            if !of_tests.iter().any(|part| name.contains(part)) {
                let text = fs::read_to_string(&path).expect("a source file");
                let code = text.split("#[cfg(test)]\nmod tests {").next();
                files.push((name, code.unwrap_or_default().to_owned()));
            }
        }
    }
    files
}

/// A `spawn()` without an argument starts a process.
fn spawns(code: &str) -> bool {
    let calls = ["::spawn(", ".spawn(", ".spawn_on(", ".spawn_until_stop("];
    calls
        .iter()
        .any(|call| code.split(call).skip(1).any(|rest| !rest.starts_with(')')))
}

#[test]
fn only_the_listed_files_spawn_tasks() {
    let mut files = server_code();
    files.retain(|(_, code)| spawns(code));
    for (path, _) in &files {
        assert!(
            MAY_SPAWN.iter().any(|allowed| path.starts_with(allowed)),
            "{path} spawns a task: use `Jobs::start`, or list the file if the task is short-lived"
        );
    }
    for allowed in MAY_SPAWN {
        let is_used = files.iter().any(|(path, _)| path.starts_with(allowed));
        assert!(is_used, "{allowed} spawns nothing: remove it from the list");
    }
}

#[test]
fn a_restore_holds_each_job_with_a_dependency_unless_it_is_listed() {
    for (path, code) in server_code() {
        for rest in code.split("JobSpec::new(").skip(1) {
            let (spec, _) = rest.split_once(";\n").expect("a statement");
            let name = spec.split('"').nth(1).expect("a name");
            assert_ne!(
                spec.contains(".outward()"),
                NOT_HELD.split(' ').any(|listed| listed == name),
                "{path}: either declare {name} `.outward()`, or list it in NOT_HELD"
            );
        }
    }
}

/// `JobSpec::internal` declares that a job has no outside dependency.
#[test]
fn each_job_with_a_dependency_is_broken_in_a_test_and_is_in_the_manual() {
    let files = server_code();
    let specs = files
        .iter()
        .flat_map(|(_, code)| code.split("JobSpec::new(").skip(1));
    let declared: BTreeSet<&str> = specs
        .map(|spec| spec.split('"').nth(1).expect("a name"))
        .collect();
    let broken = BROKEN_IN.iter().flat_map(|(_, jobs)| jobs.split(' '));
    assert_eq!(declared, broken.collect::<BTreeSet<_>>());

    let read = |path| fs::read_to_string(path).expect("a file");
    let manual = read(root().join("docs/operating/operations.md"));
    let tests: Vec<String> = sources(&root().join("tests/e2e"))
        .into_iter()
        .map(read)
        .collect();
    for (test, jobs) in BROKEN_IN {
        let file = tests
            .iter()
            .find(|code| code.contains(&format!("fn {test}(")));
        let file = file.unwrap_or_else(|| panic!("there is no test {test}"));
        for job in jobs.split(' ') {
            assert!(file.contains(&format!("\"{job}\"")), "{test} lacks {job}");
            assert!(
                manual.contains(&format!("`{job}`")),
                "the manual lacks {job}"
            );
        }
    }
}
