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
        DatabaseObservation::Refuses(access_error, error) if is_wanted(observed) => {
            Some((*access_error, error))
        }
        _ => None,
    };
    let mut access_errors: Vec<AccessError> = active
        .iter()
        .filter_map(|(_, writer)| writer.access)
        .chain(own.map(|(access_error, _)| access_error))
        .collect();
    access_errors.sort_unstable();
    access_errors.dedup();
    let finding = |access_error: AccessError| {
        let writers: Vec<&ActiveWriter> = active
            .iter()
            .filter(|(_, writer)| writer.access == Some(access_error))
            .collect();
        let own = own.filter(|(own, _)| *own == access_error);
        let own = own.map(|(_, error)| format!("connecting from this machine: {error}"));
        let (code, action) = remedy(access_error);
        Finding {
            code,
            severity: Severity::Warning,
            subject: "the database".to_owned(),
            cause: format!(
                "{access_error}. Sales continue; their changes wait in the nodes' logs, which grow meanwhile"
            ),
            evidence: own.into_iter().chain(examples(&writers)).collect(),
            action: action.to_owned(),
        }
    };
    access_errors.into_iter().map(finding).collect()
}

/// The finding's code and remedy.
fn remedy(access_error: AccessError) -> (&'static str, &'static str) {
    match access_error {
        AccessError::WrongPassword => (
            "database_password",
            "correct user and password in the database URL, and restart the nodes unless it is in a file; or give the \
             user this password on the server; the pump then resumes automatically",
        ),
        AccessError::NotAdmitted => (
            "database_not_admitted",
            "the error names the user and host: allow them in the server's pg_hba.conf and reload it; if \
             the server requires encryption, add sslmode=verify-full to the URL",
        ),
        AccessError::NoSuchDatabase => (
            "database_missing",
            "create the database (`createdb`), or correct its name in --database-url or DATABASE_URL and restart \
             the nodes; the pump creates its tables itself",
        ),
        AccessError::NoTls => (
            "database_without_tls",
            "enable TLS on the server (ssl = on, with a certificate); or, on a private network, remove \
             sslmode from the URL and restart the nodes",
        ),
        AccessError::CertificateNotTrusted => (
            "database_certificate",
            "name the CA that issued the server's certificate (sslrootcert=FILE in the URL, on every \
             node), and use the host name that is in the certificate",
        ),
        AccessError::Pooler => (
            "database_pooler",
            "connect the nodes directly to the server, or use session pooling (PgBouncer: pool_mode = \
             session); if the pooler rejects a startup parameter, add that to its \
             ignore_startup_parameters",
        ),
        AccessError::ReadOnly => (
            "database_read_only",
            "promote the standby (`pg_ctl promote`), or point the URL at the primary; a URL may name \
             both (HOST1,HOST2). The pump retries every few seconds",
        ),
        AccessError::TooManyConnections => (
            "database_connections",
            "end unused sessions (`pg_stat_activity`), or raise max_connections or the user's \
             limit; each node needs pump.connections_max and one more at its start",
        ),
    }
}

fn stopped(observed: &Observations, active: &[ActiveWriter]) -> Option<Finding> {
    let failing: Vec<&ActiveWriter> = active
        .iter()
        .filter(|(_, writer)| writer.error_kind == Some(WriterErrorKind::DatabaseUnreachable))
        .collect();
    let own = match &observed.database {
        DatabaseObservation::Unreachable(error) => {
            Some(format!("connecting from this machine: {error}"))
        }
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
            "PostgreSQL does not answer. Sales continue; their changes wait in the nodes' logs, \
                which grow meanwhile, and reports are not updated"
                .to_owned(),
        evidence,
        action: "start PostgreSQL, or make its address reachable; the pump resumes automatically from \
                 its checkpoint. A private database is started by `grid up`; its log is in postgres/"
            .to_owned(),
    })
}

/// Reports nodes that are still waiting for a database's address.
pub(super) fn missing_url(observed: &Observations) -> Option<Finding> {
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
        cause: "it retains its log for a database, but has not received a database URL".to_owned(),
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
    fn a_database_access_error_is_reported_once_without_advice_to_start_it() {
        let mut codes = BTreeSet::new();
        for access_error in ACCESS_ERRORS {
            let mut observed = healthy();
            let mut writers = writers();
            writers[0].last_error = Some("the server's error".to_owned());
            writers[0].error_kind = Some(WriterErrorKind::DatabaseRefuses);
            writers[0].access = Some(access_error);
            set_writers(&mut observed, 1, writers);
            observed.database = DatabaseObservation::Refuses(access_error, "no".to_owned());
            let findings = examine(&observed);
            assert_eq!(findings.len(), 1, "{findings:#?}");
            assert!(findings[0].evidence[0].ends_with("no"));
            assert!(findings[0].evidence[1].contains("the server's error"));
            assert!(!findings[0].action.contains("start PostgreSQL"));
            assert!(data_pump::pump::DATABASE_FINDINGS.contains(&findings[0].code));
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
        assert!(findings[0].evidence[1].contains("the server's error"));
    }

    #[test]
    fn a_grid_without_a_database_has_no_database_finding() {
        let mut observed = healthy();
        observed.database = DatabaseObservation::Unreachable("connection refused".to_owned());
        for node in observed.nodes.values_mut() {
            node.status.as_mut().expect("it answers").attached.clear();
        }
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn a_node_without_a_database_url_is_reported() {
        let mut observed = healthy();
        set_writers(&mut observed, 2, Vec::new());
        assert_eq!(by_code(&observed, "database_not_given").subject, "node 2");
    }
}
