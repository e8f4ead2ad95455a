//! The applications' part of `grid up`: the sandbox, the media server, the demo and the showcase.

use std::cell::{Cell, OnceCell};
use std::convert::Infallible;

use anyhow::Context as _;
use app_providers::sandbox::Sandbox;
use clap::{ArgGroup, Args, FromArgMatches};
use cli_platform::application::Task;
use cli_platform::commands::up::database::DatabaseState;
use cli_platform::commands::up::extension::{Controls, Extension, NEEDS_APPS, Startup, Summary};
use cli_shared::context::Context;
use cli_shared::data_dir::SandboxUrls;
use cli_shared::quick_build;
use futures_util::future::LocalBoxFuture;

use crate::demo::{self, Demo};
use crate::showcase::{self, Showcase};
use crate::video::local::Video;

// A doc comment would replace the description of `grid up`.
#[derive(Debug, Args)]
#[group(skip)]
#[command(group = ArgGroup::new("samples").multiple(true))]
#[command(group = ArgGroup::new(NEEDS_APPS).multiple(true).args(["demo", "showcase", "video"]))]
pub(crate) struct UpArgs {
    /// Create sample events, sales with lots and a few auctions, and print how to try them
    #[arg(long, group = "samples")]
    demo: bool,
    /// The demo, plus simulated buyers and bidders, a live sale with video, the autoscaler, and buttons in the console that
    /// start a rush, kill a leader and stop the database
    #[arg(long, group = "samples")]
    showcase: bool,
    /// Requests per second of the showcase's rush. The autoscaler is set so that this rate needs more than three nodes. The
    /// quick build has a lower default [default: 2000]
    #[arg(long, value_name = "RATE", default_value_t = showcase::RUSH_PER_S, hide_default_value = true, requires = "showcase", value_parser = clap::value_parser!(u32).range(20..=20_000))]
    showcase_rush: u32,
    /// Start MediaMTX on free loopback ports, for the video of live sales
    #[arg(long)]
    video: bool,
    /// Number of demo shows, and of lots in each sale, that get pictures; 0 also leaves out the showcase's test video
    #[arg(long, value_name = "LOTS", default_value_t = 500, requires = "samples")]
    demo_pictures: usize,
}

struct Services {
    /// Present for the demo and the showcase.
    sandbox: Option<Sandbox>,
    uses_payment_sandbox: bool,
    demo_pictures: usize,
    video: Video,
    showcase: Option<Showcase>,
    demo: OnceCell<Demo>,
    has_pictures: Cell<bool>,
}

pub(crate) async fn start(startup: Startup<'_>) -> anyhow::Result<Box<dyn Extension>> {
    let (context, settings) = (startup.context, startup.settings);
    let args = UpArgs::from_arg_matches(startup.matches)?;
    let size = (args.showcase_rush, startup.nodes);
    Ok(Box::new(Services {
        sandbox: match args.demo || args.showcase {
            true => Some(start_sandbox(context).await?),
            false => None,
        },
        uses_payment_sandbox: settings.payments.stripe.is_none()
            && settings.payments.yookassa.is_none(),
        demo_pictures: args.demo_pictures,
        video: Video::prepare(context, &settings.video, args.video || args.showcase)?,
        showcase: match args.showcase {
            true => Some(Showcase::listen(size, startup.database).await?),
            false => None,
        },
        demo: OnceCell::new(),
        has_pictures: Cell::new(false),
    }))
}

/// Starts the demo's payment provider. A provider in the environment or the configuration takes precedence.
async fn start_sandbox(context: &Context) -> anyhow::Result<Sandbox> {
    let ledger = context.data_dir.path().join("sandbox-payments.jsonl");
    let started = app_providers::sandbox::start(&ledger).await;
    started.with_context(|| {
        format!(
            "the sandbox for payments cannot start with {}",
            ledger.display()
        )
    })
}

impl Extension for Services {
    fn controls(&self) -> Controls {
        let of_showcase = self.showcase.as_ref().map(Showcase::controls);
        Controls {
            sandbox: self.sandbox.as_ref().map(|sandbox| SandboxUrls {
                payments: sandbox.url.clone(),
                mail: sandbox.mail_url.clone(),
            }),
            environment: self.video.environment(),
            ..of_showcase.unwrap_or_default()
        }
    }

    fn run_services<'a>(&'a self, context: &'a Context) -> LocalBoxFuture<'a, Infallible> {
        Box::pin(self.video.run(context))
    }

    fn before_ready<'a>(
        &'a self,
        context: &'a Context,
        database: &'a DatabaseState,
    ) -> Task<'a, ()> {
        Box::pin(async move {
            let Some(sandbox) = &self.sandbox else {
                return Ok(());
            };
            let options = demo::DemoOptions {
                mailbox_url: format!("{}/mail", sandbox.url),
                uses_payment_sandbox: self.uses_payment_sandbox,
                pictures_max: match database {
                    DatabaseState::Running { .. } | DatabaseState::Starting => self.demo_pictures,
                    DatabaseState::None | DatabaseState::Failed(_) => 0,
                },
                is_showcase: self.showcase.is_some(),
            };
            let api = context.api()?;
            let demo = Box::pin(demo::create(&api, &context.data_dir, options)).await?;
            // The showcase's first page must have its pictures, but a database that does not answer must not delay the start.
            if self.showcase.is_some()
                && matches!(
                    database,
                    DatabaseState::Running {
                        version: Some(_),
                        ..
                    }
                )
            {
                Box::pin(demo.add_pictures(&api)).await;
                self.has_pictures.set(true);
            }
            self.demo.get_or_init(|| demo);
            Ok(())
        })
    }

    fn summary(&self, gateway: &str) -> Summary {
        let demo = self.demo.get();
        let next_steps = match demo {
            Some(demo) => demo.text(gateway),
            None => format!(
                "Try these next, in another terminal:\n\
                 \x20 grid sample venue | grid import venue /dev/stdin    a sale of 20,000 seats\n\
                 \x20 grid sample lots | grid import lots /dev/stdin      500 auctions\n\
                 \x20 grid load onsale --rate {} --duration 10s\n\
                 \x20 grid status\n",
                if quick_build::IS_QUICK { 100 } else { 1_000 }
            ),
        };
        let mut services = self.video.text();
        if self.showcase.is_some()
            && matches!(self.video, Video::Local(_))
            && self.video.encoder().is_none()
        {
            services.push_str(
                "              with FFmpeg installed, the live room would show a test video\n",
            );
        }
        Summary {
            fields: vec![
                ("video", self.video.document()),
                ("demo", demo.map(Demo::document).into()),
            ],
            services,
            next_steps,
        }
    }

    fn after_ready<'a>(&'a self, context: &'a Context) -> Task<'a, ()> {
        Box::pin(async move {
            let Some(demo) = self.demo.get() else {
                return Ok(());
            };
            let api = context.api()?;
            let pictures = async {
                if !self.has_pictures.get() {
                    Box::pin(demo.add_pictures(&api)).await;
                }
            };
            let rest = async {
                let Some(showcase) = &self.showcase else {
                    Box::pin(demo.fund_promoter(&api)).await;
                    return Ok(());
                };
                let ffmpeg = self.video.encoder().filter(|_| self.demo_pictures > 0);
                Box::pin(showcase.run(context, context.api()?, demo, ffmpeg.as_deref())).await
            };
            tokio::join!(pictures, rest).1
        })
    }
}
