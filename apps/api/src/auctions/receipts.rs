//! Calls for the receipts of bids, the seals of results, and the keys that sign both.

use app_api_core::auctions::notes::ReceiptKey;
use app_api_core::calls::query_with;
use app_api_core::{ContextExt, CoreExt};
use app_rules::LEVEL_RECEIPTS;
use app_rules::auctions::saleroom::{
    Answer, LotQuery, LotReceipts, ReceiptsQuery, SealPage, SealQuery, SealStatus,
};
use gateway::Failure;
use gateway::calls::Permission::{LoggedIn, PublicByDefault};
use gateway::calls::{Call, CallContext, Cost};
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::office::query_sale;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        query_with("lot_receipts", "/v1/saleroom/receipts", LoggedIn, receipts)
            .rate_cost(Cost::AllPartitions),
        query_with("lot_seal", "/v1/saleroom/seal", PublicByDefault, seal)
            .rate_cost(Cost::AllPartitions)
            .cached(),
        query_with("receipt_keys", "/v1/saleroom/keys", PublicByDefault, keys)
            .described_as("List the public keys that verify receipts and seals."),
    ]
}

/// Whether nodes know these queries. If not, no sale has receipts, and this only checks that the lot exists.
async fn knows_receipts(
    context: CallContext<'_>,
    sale_id: Uuid,
    lot: u32,
) -> Result<bool, Failure> {
    if context.grid().client.feature_level() >= LEVEL_RECEIPTS {
        return Ok(true);
    }
    query_sale(context, LotQuery { sale_id, lot }.into()).await?;
    Ok(false)
}

async fn receipts(
    context: CallContext<'_>,
    (): (),
    query: ReceiptsQuery,
) -> Result<LotReceipts, Failure> {
    if !knows_receipts(context, query.sale_id, query.lot).await? {
        return Ok(LotReceipts::default());
    }
    let Answer::Receipts(mut page) = query_sale(context, query.into()).await? else {
        return Err(Failure::unexpected("expected receipts"));
    };
    let notes = &context.shared.core().notes;
    page.receipts.iter_mut().for_each(|text| notes.sign(text));
    Ok(page)
}

async fn seal(context: CallContext<'_>, (): (), query: SealQuery) -> Result<SealPage, Failure> {
    if !knows_receipts(context, query.sale_id, query.lot).await? {
        return Ok(SealPage {
            status: SealStatus::NoSeal,
            seal: None,
            note: None,
            commitments: Vec::new(),
        });
    }
    let Answer::Seal(mut page) = query_sale(context, query.into()).await? else {
        return Err(Failure::unexpected("expected a seal"));
    };
    let notes = &context.shared.core().notes;
    page.note = page.seal.as_ref().map(|seal| notes.checkpoint(seal));
    Ok(*page)
}

/// The public keys for receipts and seals.
#[derive(Debug, Serialize, JsonSchema)]
struct ReceiptKeys {
    /// The key that signs, followed by earlier and coming ones.
    keys: Vec<ReceiptKey>,
}

async fn keys(context: CallContext<'_>, (): (), (): ()) -> Result<ReceiptKeys, Failure> {
    let keys = context.shared.core().notes.keys().to_vec();
    Ok(ReceiptKeys { keys })
}
