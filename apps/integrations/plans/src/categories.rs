//! Seat categories: their prices, and the marks that their names imply.

use std::collections::BTreeMap;

use app_rules::ticketing::box_office::SECTIONS_MAX;
use app_rules::{Currency, fold};
use sheets::{InputError, amount, ok_or_errors};

use crate::options::ImportOptions;
use crate::words::{ACCESSIBLE, COMPANION, HELD_BACK, POOR_VIEW, words};

/// Joins a category and a price in the name of a subcategory.
pub(crate) const PRICE_SEPARATOR: &str = " at ";
/// Equal to the limit of a hall's prices.
const CATEGORIES_MAX: usize = SECTIONS_MAX;
const NAME_BYTES_MAX: usize = 200;
/// The most categories that an error lists.
const LISTED_MAX: usize = 20;

/// The special properties of a seat.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Marks {
    pub(crate) held_back: bool,
    pub(crate) taken_out: bool,
    pub(crate) accessible: bool,
    pub(crate) companion: bool,
    pub(crate) poor_view: bool,
}

impl Marks {
    /// The marks that the name of a category or a status implies.
    pub(crate) fn implied_by(name: &str) -> Self {
        let words = words(name);
        let companion = COMPANION.occur_in(&words);
        Self {
            held_back: HELD_BACK.occur_in(&words),
            taken_out: false,
            // A "wheelchair companion" has a seat.
            accessible: ACCESSIBLE.occur_in(&words) && !companion,
            companion,
            poor_view: POOR_VIEW.occur_in(&words),
        }
    }

    pub(crate) const fn and(self, other: Self) -> Self {
        Self {
            held_back: self.held_back || other.held_back,
            taken_out: self.taken_out || other.taken_out,
            accessible: self.accessible || other.accessible,
            companion: self.companion || other.companion,
            poor_view: self.poor_view || other.poor_view,
        }
    }
}

/// Seats of one price.
#[derive(Debug)]
pub(crate) struct Category {
    pub(crate) name: String,
    /// In minor units.
    pub(crate) price: Option<i64>,
    /// Apply to all seats of the category.
    pub(crate) marks: Marks,
}

/// A plan's categories, in its order. Seats refer to them by index.
#[derive(Debug, Default)]
pub(crate) struct Categories {
    pub(crate) all: Vec<Category>,
    indexes: BTreeMap<String, usize>,
    /// The first category of each folded name.
    folded: BTreeMap<String, usize>,
}

impl Categories {
    /// Finds or adds a category, with the marks that its name implies.
    pub(crate) fn named(&mut self, name: &str) -> Result<usize, String> {
        self.find_or_add(name, || Marks::implied_by(name))
    }

    /// Finds or adds a category whose name implies no marks, such as a section's.
    pub(crate) fn plain(&mut self, name: &str) -> Result<usize, String> {
        self.find_or_add(name, Marks::default)
    }

    fn find_or_add(&mut self, name: &str, marks: impl FnOnce() -> Marks) -> Result<usize, String> {
        if let Some(index) = self.indexes.get(name) {
            return Ok(*index);
        }
        if name.len() > NAME_BYTES_MAX {
            return Err(format!(
                "a category's name has more than {NAME_BYTES_MAX} bytes: shorten it"
            ));
        }
        let index = self.all.len();
        if index == CATEGORIES_MAX {
            return Err(format!(
                "more than {CATEGORIES_MAX} categories and prices: join some"
            ));
        }
        self.indexes.insert(name.to_owned(), index);
        self.folded.entry(fold(name)).or_insert(index);
        self.all.push(Category {
            name: name.to_owned(),
            price: None,
            marks: marks(),
        });
        Ok(index)
    }

    /// Sets a category's price. If it has a different one already, returns a subcategory with this price.
    pub(crate) fn at_price(
        &mut self,
        parent: usize,
        price: i64,
        currency: Currency,
    ) -> Result<usize, String> {
        let category = &mut self.all[parent];
        if *category.price.get_or_insert(price) == price {
            return Ok(parent);
        }
        let name = format!(
            "{}{PRICE_SEPARATOR}{}",
            category.name,
            currency.format_amount(price)
        );
        let marks = category.marks;
        let subcategory = self.find_or_add(&name, || marks)?;
        match *self.all[subcategory].price.get_or_insert(price) == price {
            true => Ok(subcategory),
            false => Err(format!("{name} has two prices: rename one")),
        }
    }

    fn find_by_name(&self, name: &str) -> Result<usize, String> {
        let found = self.indexes.get(name.trim()).copied();
        found
            .or_else(|| self.folded.get(&fold(name)).copied())
            .ok_or_else(|| {
                let names = self.all.iter().take(LISTED_MAX);
                let names: Vec<&str> = names.map(|known| known.name.as_str()).collect();
                let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
                format!(
                    "there is no category {name}; there are {}",
                    names.join(", ")
                )
            })
    }

    /// Applies the prices and the held-back categories of the import options.
    pub(crate) fn apply_options(
        &mut self,
        options: &ImportOptions,
        currency: Option<Currency>,
        notes: &mut Vec<String>,
    ) -> Result<(), Vec<InputError>> {
        if options.prices.len().max(options.hold_back.len()) > CATEGORIES_MAX {
            let reason = format!("name at most {CATEGORIES_MAX} categories");
            return Err(vec![InputError::of_file(reason)]);
        }
        let mut errors = Vec::new();
        let mut prices = BTreeMap::new();
        for (name, text) in &options.prices {
            // One list of prices may serve several halls.
            let Ok(index) = self.find_by_name(name) else {
                let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
                notes.push(format!(
                    "not used: the price of {name}, which is no category"
                ));
                continue;
            };
            let name = &self.all[index].name;
            match currency.map(|currency| amount::parse_minor(text, currency)) {
                Some(Ok(price)) => drop(prices.insert(index, price)),
                Some(Err(error)) => errors.push(format!("the price of {name}: {error}")),
                None => {}
            }
        }
        let mut held = BTreeMap::new();
        for (names, is_held) in [(&options.sell, false), (&options.hold_back, true)] {
            for name in names {
                match self.find_by_name(name) {
                    Ok(index) => drop(held.insert(index, is_held)),
                    Err(reason) => errors.push(reason),
                }
            }
        }
        for (index, category) in self.all.iter_mut().enumerate() {
            category.price = prices.get(&index).copied().or(category.price);
            let is_held = held.get(&index).copied();
            let is_held = is_held.or(options.sell_others.then_some(false));
            if is_held.is_none() && category.marks.held_back {
                notes.push(format!("held back because of its name: {}", category.name));
            }
            category.marks.held_back = is_held.unwrap_or(category.marks.held_back);
        }
        ok_or_errors((), errors.into_iter().map(InputError::of_file).collect())
    }
}
