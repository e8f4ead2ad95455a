//! Turns TLS handshake failures into messages for operators.

use std::io;

use rustls::{AlertDescription, Error};

use super::handshake::{HandshakeError, HandshakeRejection, RejectionReason};

/// Converts an I/O error into a handshake rejection if TLS caused it. `peer_name` names the peer in the message.
pub(super) fn explain(error: io::Error, peer_name: &str) -> HandshakeError {
    let Some(tls) = error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<Error>())
    else {
        return HandshakeError::Io(error);
    };
    let rejected_here = |reason, detail: String| HandshakeError::RefusedHere {
        rejection: HandshakeRejection::new(reason, detail),
        peer: None,
    };
    match tls {
        Error::AlertReceived(alert) => HandshakeError::RefusedThere(HandshakeRejection::new(
            RejectionReason::Certificate,
            format!(
                "{peer_name} refuses this node's certificate: {}",
                describe_alert(*alert)
            ),
        )),
        Error::InvalidCertificate(why) => rejected_here(
            RejectionReason::Certificate,
            format!("the certificate of {peer_name} is refused: {why}"),
        ),
        Error::NoCertificatesPresented => rejected_here(
            RejectionReason::Certificate,
            format!("{peer_name} has no certificate"),
        ),
        Error::InvalidMessage(_) => rejected_here(
            RejectionReason::Plaintext,
            format!("{peer_name} does not speak TLS; give every node its certificate"),
        ),
        other => rejected_here(
            RejectionReason::Certificate,
            format!("there is no TLS with {peer_name}: {other}"),
        ),
    }
}

/// Describes a TLS alert and how to fix its cause.
fn describe_alert(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "another CA has signed it; use the certificates of one CA on all nodes".to_owned()
        }
        AlertDescription::CertificateExpired => {
            "it has expired; make a new one with `grid certs create-node`".to_owned()
        }
        AlertDescription::CertificateRequired => "none was shown".to_owned(),
        other => format!("{other:?}"),
    }
}
