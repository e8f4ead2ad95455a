//! `grid audit key`: prints the audit trail's public key.

use cli_shared::context::Context;
use cli_shared::failure::Failure;
use serde_json::json;

use crate::security::keys::Keys as _;

pub(super) fn run(context: &Context) -> anyhow::Result<()> {
    let key = context.data_dir.audit_public_key()?.ok_or_else(|| {
        let path = context.data_dir.path().display();
        Failure::DataDirectory(format!(
            "there is no audit.key in {path}: `grid up` creates one when it starts; nodes that were \
             started separately use the key that --audit-key or pump.audit_key_file names"
        ))
    })?;
    let document = json!({ "public_key": key.to_string(), "id": key.id() });
    context.output.result(&document, || {
        format!(
            "{key}\nits short name is {}; give the key to your auditors through a tamper-proof channel",
            key.id()
        )
    })
}
