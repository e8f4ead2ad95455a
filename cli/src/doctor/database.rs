//! Findings about the database: unreachable, never configured, or denying the pump access.
//!
//! Each kind of access error has its own finding, because each has a different remedy.

use data_pump::database::AccessError;
use data_pump::pump::WriterErrorKind;

use super::finding::{Finding, Severity};
use super::observations::{DatabaseObservation, Observations};
use super::pumps::{ActiveWriter, examples};

/// How long a node may wait for its database's address before that is a finding.
const DATABASE_AWAITED_MS_MAX: u64 = 60_000;

/// Why the database cannot be written to, according to the partition writers and the doctor's own connection attempt.
pub(super) fn unusable(observed: &Observations, active: &[ActiveWriter]) -> Vec<Finding> {
    let denied = access_findings(observed, active);
    match denied.is_empty() {
        true => stopped(observed, active).into_iter().collect(),
        false => denied,
    }
}

fn is_wanted(observed: &Observations) -> bool {
    observed.pumps().any(|(_, pump)| pump.wanted)
}

fn access_findings(observed: &Observations, active: &[ActiveWriter]) -> Vec<Finding> {
    let own = match &observed.database {
        DatabaseObservation::Refuses(trouble, error) if is_wanted(observed) => {
            Some((*trouble, error))
        }
        _ => None,
    };
    let mut access_errors: Vec<AccessError> = active
        .iter()
        .filter_map(|(_, writer)| writer.access)
        .chain(own.map(|(trouble, _)| trouble))
        .collect();
    access_errors.sort_unstable();
    access_errors.dedup();
    let finding = |trouble: AccessError| {
        let writers: Vec<&ActiveWriter> = active
            .iter()
            .filter(|(_, writer)| writer.access == Some(trouble))
            .collect();
        let own = own.filter(|(own, _)| *own == trouble);
        let own = own.map(|(_, error)| format!("asked from here: {error}"));
        let (code, action) = remedy(trouble);
        Finding {
            code,
            severity: Severity::Warning,
            subject: "the database".to_owned(),
            cause: format!(
                "{trouble}. Sales go on; what they change waits in the nodes' logs, which grow meanwhile"
            ),
            evidence: own.into_iter().chain(examples(&writers)).collect(),
            action: action.to_owned(),
        }
    };
    access_errors.into_iter().map(finding).collect()
}

/// The finding's code and remedy.
fn remedy(trouble: AccessError) -> (&'static str, &'static str) {
    match trouble {
        AccessError::WrongPassword => (
            "database_password",
            "correct user and password in --database-url or DATABASE_URL and restart the nodes, or give the \
             user this password on the server; the pump then goes on by itself",
        ),
        AccessError::NotAdmitted => (
            "database_not_admitted",
            "the error says as whom and from where: allow that in the server's pg_hba.conf and reload it; where \
             it admits only encrypted connections, add sslmode=verify-full to the address",
        ),
        AccessError::NoSuchDatabase => (
            "database_missing",
            "make the database (`createdb`), or correct its name in --database-url or DATABASE_URL and restart \
             the nodes; the pump makes its tables itself",
        ),
        AccessError::NoTls => (
            "database_without_tls",
            "switch TLS on at the server (ssl = on, with a certificate); or, on a network of your own, take \
             sslmode out of the address and restart the nodes",
        ),
        AccessError::CertificateNotTrusted => (
            "database_certificate",
            "name the file with the authority that issued the server's certificate (sslrootcert=FILE in the \
             address, on every node), and the host by the name that is in the certificate",
        ),
        AccessError::Pooler => (
            "database_pooler",
            "give the nodes the server's own address, or have the pooler pool sessions (PgBouncer: pool_mode = \
             session); where it refuses a startup parameter, add that to its ignore_startup_parameters",
        ),
        AccessError::ReadOnly => (
            "database_read_only",
            "promote the standby (`pg_ctl promote`), or have the address lead to the server that takes writes; \
             an address may name both (HOST1,HOST2). The pump tries again every few seconds",
        ),
        AccessError::TooManyConnections => (
            "database_connections",
            "end sessions that nobody needs (`pg_stat_activity`), or raise max_connections or the user's \
             limit; each node needs pump.connections_max and one more at its start",
        ),
    }
}

fn stopped(observed: &Observations, active: &[ActiveWriter]) -> Option<Finding> {
    let failing: Vec<&ActiveWriter> = active
        .iter()
        .filter(|(_, writer)| writer.trouble == Some(WriterErrorKind::DatabaseUnreachable))
        .collect();
    let own = match &observed.database {
        DatabaseObservation::Unreachable(error) => Some(format!("asked from here: {error}")),
        _ => None,
    };
    if failing.is_empty() && !(own.is_some() && is_wanted(observed)) {
        return None;
    }
    let mut evidence: Vec<String> = own.into_iter().collect();
    evidence.extend(examples(&failing));
    Some(Finding {
        code: "database_stopped",
        severity: Severity::Warning,
        subject: "the database".to_owned(),
        cause:
            "PostgreSQL does not answer. Sales go on; what they change waits in the nodes' logs, \
                which grow meanwhile, and reports stand still"
                .to_owned(),
        evidence,
        action: "start PostgreSQL, or make its address reachable; the pump goes on by itself from \
                 where it stopped. A private database is started by `grid up`; its log is in \
                 postgres/"
            .to_owned(),
    })
}

/// Reports nodes that are still waiting for a database's address.
pub(super) fn not_given(observed: &Observations) -> Option<Finding> {
    let waiting: Vec<String> = observed
        .pumps()
        .filter(|(_, pump)| pump.wanted && pump.writers.is_empty())
        .filter_map(|(id, _)| {
            let status = observed.nodes.get(&id)?.status.as_ref()?;
            (status.uptime_ms > DATABASE_AWAITED_MS_MAX).then(|| format!("node {id}"))
        })
        .collect();
    (!waiting.is_empty()).then(|| Finding {
        code: "database_not_given",
        severity: Severity::Warning,
        subject: waiting.join(", "),
        cause: "it keeps its log for a database and was never told of one".to_owned(),
        evidence: Vec::new(),
        action: "give the node --database-url, or start it with --no-database".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, set_writers, writers};
    use super::super::pumps::tests::failing;
    use super::*;

    const ACCESS_ERRORS: [AccessError; 8] = [
        AccessError::WrongPassword,
        AccessError::NotAdmitted,
        AccessError::NoSuchDatabase,
        AccessError::NoTls,
        AccessError::CertificateNotTrusted,
        AccessError::Pooler,
        AccessError::ReadOnly,
        AccessError::TooManyConnections,
    ];

    #[test]
    fn a_database_that_keeps_the_pump_out_is_told_once_and_not_to_be_started() {
        let mut codes = BTreeSet::new();
        for trouble in ACCESS_ERRORS {
            let mut observed = healthy();
            let mut writers = writers();
            writers[0].last_error = Some("in its own words".to_owned());
            writers[0].trouble = Some(WriterErrorKind::DatabaseRefuses);
            writers[0].access = Some(trouble);
            set_writers(&mut observed, 1, writers);
            observed.database = DatabaseObservation::Refuses(trouble, "no".to_owned());
            let findings = examine(&observed);
            assert_eq!(findings.len(), 1, "{findings:#?}");
            assert!(findings[0].evidence[0].ends_with("no"));
            assert!(findings[0].evidence[1].contains("in its own words"));
            assert!(!findings[0].action.contains("start PostgreSQL"));
            codes.insert(findings[0].code);
        }
        assert_eq!(codes.len(), ACCESS_ERRORS.len(), "{codes:?}");
    }

    #[test]
    fn a_stopped_database_is_named_once() {
        let mut observed = failing(WriterErrorKind::DatabaseUnreachable, false);
        observed.database = DatabaseObservation::Unreachable("connection refused".to_owned());
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "{findings:#?}");
        assert_eq!(findings[0].code, "database_stopped");
        assert!(findings[0].evidence[0].contains("connection refused"));
        assert!(findings[0].evidence[1].contains("in its own words"));
    }

    #[test]
    fn a_grid_that_wants_no_database_misses_none() {
        let mut observed = healthy();
        observed.database = DatabaseObservation::Unreachable("connection refused".to_owned());
        for node in observed.nodes.values_mut() {
            node.status.as_mut().expect("it answers").attached.clear();
        }
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn a_node_that_waits_for_a_database_says_so() {
        let mut observed = healthy();
        set_writers(&mut observed, 2, Vec::new());
        assert_eq!(by_code(&observed, "database_not_given").subject, "node 2");
    }
}
