//! Compresses and encrypts the contents of the pack tables. Each value is bound to its row, and decrypts in no other.

use app_rules::archive::ended::{ArchiveRef, Digest};
use app_rules::archive::pump_api::ArchiveEntry;
use app_rules::auctions::saleroom::SaleStage;
use app_rules::{ArchivedEntity, PackSummary, UserId};
use data_pump::archive::Seal;
use uuid::Uuid;
use zstd::bulk::Compressor;

use super::tables::{HoldingRow, PackRow, SaleColumns};

/// The fastest level is enough: IDs do not compress at any level.
const COMPRESSION_LEVEL: i32 = 1;

/// The part of a pack that an encrypted value holds.
#[derive(Clone, Copy, Debug)]
pub(super) enum Part {
    Whole,
    Listed,
    Of(UserId),
}

impl Part {
    /// The bytes that bind an encrypted value to its row. Stored packs become unreadable if this format changes.
    fn place(self, pack: ArchiveRef) -> Vec<u8> {
        let name: &[u8] = match &self {
            Self::Whole => b"whole",
            Self::Listed => b"listed",
            Self::Of(person) => person.0.as_bytes(),
        };
        [b"pack", &pack.entity.as_bytes()[..], &pack.digest.0, name].concat()
    }
}

/// Builds a pack's encrypted rows. Returns `None` if the pack cannot be decoded or the system's random source fails.
pub(super) fn rows(seal: &Seal, entity: Uuid, bytes: &[u8]) -> Option<PackRow> {
    let digest = Digest::of(bytes);
    let pack = ArchiveRef { entity, digest };
    let mut compressor = Compressor::new(COMPRESSION_LEVEL).ok()?;
    let mut sealed = |part: Part, bytes: &[u8]| {
        seal.seal(&part.place(pack), &[&compressor.compress(bytes).ok()?])
    };
    let PackSummary {
        listed,
        people,
        expires_at,
        words,
    } = ArchivedEntity::describe(entity, bytes).ok()?;
    let (kind, ended_at) = listed.kind_and_end();
    let mut holdings = Vec::with_capacity(people.len());
    for (person, holding) in people {
        let holding = holding.encode().ok()?;
        let holding = sealed(Part::Of(person), &holding)?;
        holdings.push(HoldingRow { person, holding });
    }
    let sale = match &listed {
        ArchiveEntry::Sale(sale) if sale.head.stage != SaleStage::Draft => Some(SaleColumns {
            staff: sale.staff.iter().map(|user| user.0).collect(),
            words,
        }),
        _ => None,
    };
    let owner = match &listed {
        ArchiveEntry::Sale(sale) => sale.head.sale_id,
        ArchiveEntry::Requests(lines) => lines.first()?.request.desk_id,
        ArchiveEntry::Event(..) | ArchiveEntry::Auction(_) => entity,
    };
    Some(PackRow {
        pack,
        owner,
        kind,
        ended_at,
        expires_at,
        sale,
        listed: sealed(Part::Listed, &listed.encode().ok()?)?,
        whole: sealed(Part::Whole, bytes)?,
        holdings,
    })
}

/// Decrypts and decompresses a value. Returns `None` if it was altered, moved to another row, or encrypted with an unknown key.
pub(super) fn open(
    seal: &Seal,
    (pack, part): (ArchiveRef, Part),
    sealed: &[u8],
) -> Option<Vec<u8>> {
    let compressed = seal.open(&part.place(pack), sealed).ok()?;
    zstd::stream::decode_all(&compressed[..]).ok()
}
