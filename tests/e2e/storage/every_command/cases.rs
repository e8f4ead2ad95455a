//! Reads `cases.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    parts: BTreeMap<String, String>,
    case: Vec<CaseSource>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CaseSource {
    name: String,
    entity: String,
    #[serde(default)]
    setup: String,
    #[serde(default)]
    cycle: String,
    #[serde(default)]
    last: String,
    rejection: Option<String>,
    #[serde(default)]
    is_long: bool,
    #[serde(default)]
    is_slow: bool,
}

pub(super) struct Case {
    pub(super) name: String,
    pub(super) entity: Value,
    pub(super) setup: Vec<Step>,
    pub(super) cycle: Vec<Step>,
    pub(super) last: Vec<Step>,
    pub(super) rejection: Option<String>,
    pub(super) is_long: bool,
    pub(super) is_slow: bool,
}

pub(super) struct Step {
    pub(super) saves_as: Option<String>,
    pub(super) sender: String,
    pub(super) call: String,
    pub(super) body: Value,
    /// A JSON pointer into the reply, optionally with `=value`.
    pub(super) until: Option<String>,
}

impl Step {
    fn parse(line: &str) -> Self {
        let (start, end) = line.find('{').zip(line.rfind('}')).expect(line);
        let (saves_as, sender, call) = match line[..start].split_whitespace().collect::<Vec<_>>()[..]
        {
            [name, "=", sender, call] => (Some(name.to_owned()), sender, call),
            [sender, call] => (None, sender, call),
            _ => panic!("not a step: {line}"),
        };
        Self {
            saves_as,
            sender: sender.to_owned(),
            call: call.to_owned(),
            body: serde_json::from_str(&line[start..=end]).expect(line),
            until: line[end + 1..]
                .trim()
                .strip_prefix("until ")
                .map(str::to_owned),
        }
    }
}

fn steps(text: &str, parts: &BTreeMap<String, String>) -> Vec<Step> {
    let mut text = text.to_owned();
    while let Some((name, part)) = parts
        .iter()
        .find(|(name, _)| text.contains(&format!("<{name}>")))
    {
        text = text.replace(&format!("<{name}>"), part.trim());
    }
    let text = text.replace("\n ", " ");
    text.lines()
        .filter(|line| !line.is_empty())
        .map(Step::parse)
        .collect()
}

pub(super) fn read() -> Vec<Case> {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../tests/e2e/storage/every_command/cases.toml"
    );
    let file: File = toml::from_str(&std::fs::read_to_string(path).expect(path)).expect(path);
    let case = |source: CaseSource| Case {
        setup: steps(&source.setup, &file.parts),
        cycle: steps(&source.cycle, &file.parts),
        last: steps(&source.last, &file.parts),
        name: source.name,
        entity: source.entity.into(),
        rejection: source.rejection,
        is_long: source.is_long,
        is_slow: source.is_slow,
    };
    file.case.into_iter().map(case).collect()
}
