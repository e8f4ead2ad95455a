//! Many lists of numbers, most of which have at most one element. Such a list takes eight bytes and no allocation.

/// A list, which only its [`NumberLists`] can read.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum NumberList {
    #[default]
    Empty,
    One(u32),
    /// The position of a list in [`NumberLists::long`], which is not empty.
    Long(u32),
}

#[derive(Debug, Default)]
pub(super) struct NumberLists {
    long: Vec<Vec<u32>>,
    /// The unused positions in `long`.
    free: Vec<u32>,
}

impl NumberLists {
    pub(super) fn get<'a>(&'a self, list: &'a NumberList) -> &'a [u32] {
        match list {
            NumberList::Empty => &[],
            NumberList::One(number) => std::slice::from_ref(number),
            NumberList::Long(position) => &self.long[*position as usize],
        }
    }

    pub(super) fn push(&mut self, list: &mut NumberList, number: u32) {
        match *list {
            NumberList::Empty => *list = NumberList::One(number),
            NumberList::One(first) => {
                let position = self.free.pop().unwrap_or_else(|| {
                    self.long.push(Vec::new());
                    self.long.len() as u32 - 1
                });
                self.long[position as usize].extend([first, number]);
                *list = NumberList::Long(position);
            }
            NumberList::Long(position) => self.long[position as usize].push(number),
        }
    }

    /// Like [`Vec::swap_remove`]. The list must have an element at `index`.
    pub(super) fn swap_remove(&mut self, list: &mut NumberList, index: usize) {
        if let NumberList::Long(position) = *list {
            let numbers = &mut self.long[position as usize];
            numbers.swap_remove(index);
            if !numbers.is_empty() {
                return;
            }
            numbers.shrink_to_fit();
            self.free.push(position);
        }
        *list = NumberList::Empty;
    }
}
