//! Connects the applications in a gateway to the rest of the process.

use std::borrow::Borrow;
use std::sync::Arc;

use app_api_core::CoreExt;
use app_api_core::payments::providers::PaymentSetup;
use app_api_core::purchases::PurchaseAttempt;
use app_rules::accounts::person::Mail;
use app_rules::{EventId, UserId};
use futures_util::future::BoxFuture;
use gateway::{Failure, Gateway};
use uuid::Uuid;

use crate::accounts::captcha::Captcha;
use crate::sections::Sections;
use crate::state::StateExt;
use crate::ticketing::documents::google::EventPublisher;
use crate::ticketing::documents::mails::{self, MailContent};
use crate::ticketing::documents::phones::{self, PassUpdate};

/// The methods panic in a gateway that was not started with [`crate::application()`].
pub trait GatewayExt: Borrow<Gateway> {
    /// Enables the purchase log, and returns a function that drains it. The caller must call that function regularly, or the
    /// buffer fills and notes are lost.
    fn purchases(&self) -> impl Fn() -> Vec<PurchaseAttempt> + Send + Sync + 'static + use<Self> {
        let shared = Arc::clone(self.borrow().shared());
        shared.core().purchases.enable();
        move || {
            let is_last = shared.tasks.stopping.is_cancelled();
            shared.core().purchases.take(is_last)
        }
    }

    /// Enables built-in payments: pages lead buyers to the checkout, and provider webhooks are accepted.
    fn set_payments(&self, setup: PaymentSetup) {
        // Only the first call counts: the providers do not change at run time.
        let _ = self.borrow().shared().core().payments.set(setup);
    }

    /// Tells the gateway that the grid sends email, so that buyers can be asked to confirm an address.
    fn enable_mail(&self) {
        self.borrow().shared().core().origins.enable_mail();
    }

    /// Applies the API's own settings.
    ///
    /// # Errors
    /// If a secret cannot be read.
    fn configure(&self, sections: &Sections) -> std::io::Result<()> {
        // Without `..`, a new section does not compile until it is applied here.
        let Sections {
            captcha,
            login_change_needs_code,
        } = sections;
        let shared = self.borrow().shared();
        login_change_needs_code.apply(shared);
        if let Some(settings) = captcha {
            let _ = shared.state().captcha.set(Captcha::new(settings)?);
        }
        Ok(())
    }

    /// Sets the function that registers events with Google Wallet, which keeps the wallet links short.
    fn set_event_publisher(&self, publisher: EventPublisher) {
        self.borrow().shared().state().google.set(publisher);
    }

    /// Returns a function that gives an email's template fields and attached tickets, in a language. Page URLs start with `/`.
    fn mail_content_source(
        &self,
    ) -> impl Fn(UserId, Mail, Option<String>) -> BoxFuture<'static, MailContent>
    + Send
    + Sync
    + 'static
    + use<Self> {
        let shared = Arc::clone(self.borrow().shared());
        move |user, mail, language| {
            let shared = Arc::clone(&shared);
            Box::pin(async move {
                code_on_error(mails::content(&shared, user, &mail, language.as_deref()).await)
            })
        }
    }

    /// Returns a function that gives the wallet pass updates for a moved or cancelled event.
    fn pass_update_source(
        &self,
    ) -> impl Fn(EventId) -> BoxFuture<'static, PassUpdate> + Send + Sync + 'static + use<Self>
    {
        let shared = Arc::clone(self.borrow().shared());
        move |event_id| {
            let shared = Arc::clone(&shared);
            Box::pin(async move {
                code_on_error(
                    phones::pass_changes(shared.app_grid(), &shared.core().issuer, event_id).await,
                )
            })
        }
    }

    /// Returns a function that unregisters devices that no longer accept wallet pass updates.
    fn device_remover(
        &self,
    ) -> impl Fn(Vec<Uuid>) -> BoxFuture<'static, ()> + Send + Sync + 'static + use<Self> {
        let grid = Arc::clone(&self.borrow().shared().core().grid);
        move |devices| {
            let grid = Arc::clone(&grid);
            Box::pin(async move { phones::unregister(&grid, devices).await })
        }
    }
}

impl GatewayExt for Gateway {}

/// Outbox jobs are retried after any error, so only its code is kept, for operators.
fn code_on_error<T>(result: Result<T, Failure>) -> Result<T, String> {
    result.map_err(|failure| failure.name().to_owned())
}
