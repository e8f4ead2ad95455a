//! Tests of spaces, and the requests that a gateway would send to the space `jobs`.

mod bounds;
mod capacity;
mod jobs;
mod leases;
mod model;
mod operations;

use std::sync::Arc;

use deployed_units::limits::VALUE_BYTES_MAX;
use deployed_units::spaces::{
    self, Action, Caller, Code, Counts, Definition, Done, Edit, Entry, EntryKind, Filter, Found,
    Key, Operation, Page, Read, Rejection, Source, State, Take, Written,
};
use deployed_units::{self as units, Answer, Command, Json, Query, Reply, home_keys};
use grid_core::SlotLayout;
use uuid::Uuid;

use crate::grid::Grid;

const SPACE: &str = "jobs";

fn layout() -> SlotLayout {
    SlotLayout::new(3).unwrap()
}

fn deployment(name: &str, definition: &str) -> units::Action {
    let definition: Definition = serde_json::from_str(definition).unwrap();
    units::Action::Deploy(Arc::new(definition.prepare(name).unwrap().0))
}

fn json(text: &str) -> Json {
    Json::parse(text.as_bytes(), VALUE_BYTES_MAX).unwrap()
}

fn key(text: &str) -> Key {
    Key::new(SPACE, text).unwrap()
}

fn filter(prefix: &str, conditions: &str) -> Filter {
    Filter::parse(None, Some(prefix), Some(conditions)).unwrap()
}

fn write(value: &str, ttl_ms: Option<u64>) -> Edit {
    Edit::Write {
        value: json(value),
        ttl_ms,
    }
}

fn patch(patch: &str) -> Edit {
    Edit::Patch {
        patch: json(patch),
        ttl_ms: None,
    }
}

fn increment(field: Option<&str>, by: &str) -> Edit {
    Edit::Increment {
        field: field.map(str::to_owned),
        by: json(by),
        ttl_ms: None,
    }
}

fn operation(text: &str, edit: Edit) -> Operation {
    Operation {
        key: key(text),
        condition: None,
        edit,
        delay_ms: None,
        kind: EntryKind::Plain,
    }
}

fn anyone() -> Caller {
    Caller {
        is_open: true,
        ..Caller::default()
    }
}

fn code<T>(result: Result<T, Rejection>) -> Option<Code> {
    result.err().map(|rejection| rejection.code)
}

/// The entries of the group `g` that match.
fn in_group(conditions: &str) -> Source {
    let filter = filter("{g}", conditions);
    Source::Filter {
        home: filter.route(SPACE).unwrap(),
        filter,
    }
}

impl Grid {
    fn with_space(definition: &str) -> Self {
        let mut grid = Self::new();
        grid.define(definition);
        grid
    }

    fn define(&mut self, definition: &str) {
        self.change(SPACE, deployment(SPACE, definition)).unwrap();
    }

    fn command_as(&mut self, caller: Caller, action: Action) -> spaces::Reply {
        match self.send(&Command::Space(spaces::Command {
            space: SPACE.to_owned(),
            caller,
            action,
        })) {
            Reply::Space(reply) => reply,
            other => panic!("{other:?}"),
        }
    }

    fn edit(&mut self, key: &str, edit: Edit) -> Result<Written, Rejection> {
        match self.command_as(anyone(), Action::One(operation(key, edit)))? {
            Done::One(written) => Ok(written),
            other => panic!("{other:?}"),
        }
    }

    fn put(&mut self, key: &str, value: &str) -> u64 {
        self.edit(key, write(value, None)).unwrap().version
    }

    fn take(&mut self, source: Source, lease_ms: Option<u64>) -> Option<Entry> {
        match self.command_as(
            anyone(),
            Action::Take(Take {
                source,
                lease_ms,
                will_retry: false,
                waiter: None,
                is_tentative: false,
            }),
        ) {
            Ok(Done::Taken(entry)) => Some(*entry),
            Ok(Done::Empty { .. }) => None,
            other => panic!("{other:?}"),
        }
    }

    fn read_as(&self, caller: Caller, is_stale: bool, read: Read) -> spaces::Answer {
        let query = spaces::Query {
            space: SPACE.to_owned(),
            caller,
            stale_at: is_stale.then_some(self.now),
            read,
        };
        match self.run_query(&Query::Space(query)) {
            Answer::Space(answer) => answer,
            other => panic!("{other:?}"),
        }
    }

    fn get(&self, text: &str) -> Option<Entry> {
        match self.read_as(anyone(), false, Read::Entry(key(text).id)) {
            Ok(Found::Entry(entry)) => entry,
            other => panic!("{other:?}"),
        }
    }

    fn count(&self, filter: &Filter) -> Counts {
        let count_in = |home| {
            let filter = filter.clone();
            match self.read_as(anyone(), true, Read::Count { home, filter }) {
                Ok(Found::Count(counts)) => counts,
                other => panic!("{other:?}"),
            }
        };
        let all = home_keys(layout()).into_iter().map(count_in);
        all.fold(Counts::default(), |sum, counts| sum + counts)
    }

    fn select(&self, filter: &Filter, reverse: bool, limit: u32) -> Result<Vec<Entry>, Rejection> {
        self.select_in(None, filter, reverse, limit)
    }

    /// Follows the cursors through all pages.
    fn select_in(
        &self,
        state: Option<State>,
        filter: &Filter,
        reverse: bool,
        limit: u32,
    ) -> Result<Vec<Entry>, Rejection> {
        let (mut entries, mut after) = (Vec::new(), None);
        loop {
            let page_of = |home: Uuid| {
                let read = Read::Page {
                    home,
                    filter: filter.clone(),
                    after: after.clone(),
                    reverse,
                    limit,
                    state,
                };
                match self.read_as(anyone(), false, read)? {
                    Found::Page(page) => Ok(page),
                    other => panic!("{other:?}"),
                }
            };
            let pages: Result<Vec<_>, Rejection> =
                home_keys(layout()).into_iter().map(page_of).collect();
            let page = Page::merge(pages?, reverse, limit);
            assert!(page.rows.len() <= limit as usize);
            after = page.next();
            entries.extend(page.rows.into_iter().map(|row| row.entry));
            if after.is_none() {
                return Ok(entries);
            }
        }
    }

    fn keys_where(&self, conditions: &str) -> Result<Vec<String>, Rejection> {
        let entries = self.select(&filter("", conditions), false, 100)?;
        Ok(entries.into_iter().map(|entry| entry.key).collect())
    }
}
