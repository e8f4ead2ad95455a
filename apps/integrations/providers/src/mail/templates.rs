//! The template engine, and a cache of compiled templates: compiling one costs more than rendering it.

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment, UndefinedBehavior};
use parking_lot::Mutex;
use serde_json::Value;

/// A template's name in error messages.
const NAME: &str = "<string>";

pub(super) fn engine() -> Environment<'static> {
    let mut engine = Environment::empty();
    engine.set_undefined_behavior(UndefinedBehavior::Chainable);
    // Templates produce plain text, which is escaped when it is converted to HTML.
    engine.set_auto_escape_callback(|_| AutoEscape::None);
    engine
}

/// The templates that were used so far, by their source. The language files bound their number.
#[derive(Debug, Default)]
pub(super) struct CompiledTemplates(Mutex<BTreeMap<String, Arc<Environment<'static>>>>);

impl CompiledTemplates {
    pub(super) fn render(
        &self,
        source: &str,
        variables: &Value,
    ) -> Result<String, minijinja::Error> {
        self.compiled(source)?
            .get_template(NAME)?
            .render(Serde(variables))
    }

    fn compiled(&self, source: &str) -> Result<Arc<Environment<'static>>, minijinja::Error> {
        let mut known = self.0.lock();
        if let Some(engine) = known.get(source) {
            return Ok(Arc::clone(engine));
        }
        let mut engine = engine();
        engine.add_template_owned(NAME, source.to_owned())?;
        Ok(Arc::clone(
            known.entry(source.to_owned()).or_insert(Arc::new(engine)),
        ))
    }
}
