//! SQL statements for pictures.

use std::sync::Arc;

use app_rules::archive::pump_api::{NewPicture, PictureId, PictureSize, PumpResponse};
use uuid::Uuid;

use super::error::PackError;
use super::shared::Shared;
use super::tables::{begin_durably, with_connection};

/// Stores a picture durably, unless it already exists.
pub(super) async fn store(
    shared: &Arc<Shared>,
    picture: &NewPicture,
) -> Result<PumpResponse, PackError> {
    let insert = sqlx::query(
        "INSERT INTO pictures (picture_id, sent_by, large, small) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
    );
    let insert = insert
        .bind(Uuid::from_bytes(picture.id))
        .bind(picture.sent_by.0)
        .bind(picture.large.as_slice())
        .bind(picture.small.as_slice());
    let written = with_connection(shared, async |connection| {
        let mut transaction = begin_durably(connection).await?;
        insert.execute(&mut *transaction).await?;
        transaction.commit().await
    });
    written.await?;
    Ok(PumpResponse::Stored)
}

pub(super) async fn read(
    shared: &Arc<Shared>,
    id: PictureId,
    size: PictureSize,
) -> Result<PumpResponse, PackError> {
    let query = sqlx::query_scalar::<_, Vec<u8>>(match size {
        PictureSize::Large => "SELECT large FROM pictures WHERE picture_id = $1",
        PictureSize::Small => "SELECT small FROM pictures WHERE picture_id = $1",
    });
    let query = query.bind(Uuid::from_bytes(id));
    let jpeg = with_connection(shared, async |connection| {
        query.fetch_optional(connection).await
    });
    Ok(PumpResponse::Picture(jpeg.await?.map(Into::into)))
}
