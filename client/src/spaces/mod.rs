//! Spaces: JSON entries by key, which you write, read, query, take and watch.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use spacegrid_client::spaces::{Filter, Take};
//! use spacegrid_client::{Error, Gateways, Identity, SharedClient};
//!
//! # async fn run(identity: Identity) -> Result<(), Error> {
//! let client = SharedClient::connect(Gateways::new(["http://127.0.0.1:7700"])?, identity).await?;
//! let jobs = client.space::<String>("jobs");
//! jobs.write("mail/1", &"ada@example.com".to_owned()).await?;
//!
//! let next = Take::matching(Filter::prefix("mail/")).wait(Duration::MAX);
//! while let Some(job) = jobs.take(&next).await? {
//!     println!("sending to {}", job.value);
//!     jobs.ack(&job).await?;
//! }
//! # Ok(())
//! # }
//! ```

mod lease;
mod replies;
mod requests;
mod space;
mod watch;
mod worker;

pub use lease::Lease;
pub use replies::{BatchResult, Counts, Entry, Incremented, Page, Written};
pub use requests::{Batch, Filter, Options, Query, State, Take};
pub use space::Space;
pub use watch::{Change, Changes, LiveCopy, Watch};
