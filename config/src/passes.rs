//! Tickets as Apple Wallet and Google Wallet passes: the section `[gateway.passes]`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The operator's accounts with Apple and Google.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PassSettings {
    /// Apple Wallet. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apple: Option<ApplePassSettings>,
    /// Google Wallet. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub google: Option<GooglePassSettings>,
}

/// A pass type of an Apple developer account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApplePassSettings {
    /// The pass type identifier, such as `pass.com.example.tickets`.
    pub pass_type: String,
    /// The account's team identifier.
    pub team: String,
    /// The seller's name on the pass.
    pub organisation: String,
    /// The pass type's certificate in PEM.
    pub certificate_file: PathBuf,
    /// The certificate's private key in PEM.
    pub key_file: PathBuf,
    /// Apple's intermediate certificate (WWDR) that issued the certificate, in PEM.
    pub intermediate_file: PathBuf,
    /// The push service that notifies phones of changed tickets. Default Apple's.
    #[serde(default = "apple_push_url")]
    pub push_url: String,
}

fn apple_push_url() -> String {
    "https://api.push.apple.com".to_owned()
}

/// An issuer of the Google Wallet API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GooglePassSettings {
    /// The issuer ID.
    pub issuer: String,
    /// The seller's name on the pass.
    pub organisation: String,
    /// The JSON key file of a Google service account that may issue passes.
    pub account_file: PathBuf,
    /// The API that receives updates of events. Default Google's.
    #[serde(default = "google_api_url")]
    pub api_url: String,
}

fn google_api_url() -> String {
    "https://walletobjects.googleapis.com/walletobjects/v1".to_owned()
}
