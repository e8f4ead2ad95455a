//! The pictures of the sample lots and shows. `scripts/sample-pictures` makes the files.

use super::catalogue::SampleLot;
use super::programme::Motif;

macro_rules! jpeg {
    ($($name:literal),+) => {
        include_bytes!(concat!("../../../../samples/pictures/", $($name,)+ ".jpg"))
    };
}

/// An overview and a close-up, which all lots of a category share.
pub(crate) fn of_lot(lot: &SampleLot) -> &'static [&'static [u8]] {
    macro_rules! by_category {
        ($($category:literal)+) => {
            match lot.category.as_str() {
                $($category => &[jpeg!($category, "-1"), jpeg!($category, "-2")],)+
                _ => &[],
            }
        };
    }
    by_category! {
        "books" "ceramics" "furniture" "jewellery" "memorabilia" "music"
        "paintings" "photographs" "prints" "silver" "watches" "wine"
    }
}

pub(crate) fn poster(motif: Motif) -> &'static [u8] {
    match motif {
        Motif::Aurora => jpeg!("poster-aurora"),
        Motif::Moon => jpeg!("poster-moon"),
        Motif::Trumpet => jpeg!("poster-trumpet"),
        Motif::Candles => jpeg!("poster-candles"),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::sample::catalogue::samples;

    #[test]
    fn every_lot_and_show_has_small_distinct_pictures_that_a_gateway_accepts() {
        let motifs = [Motif::Aurora, Motif::Moon, Motif::Trumpet, Motif::Candles];
        let mut files = BTreeSet::from(motifs.map(poster));
        for lot in samples() {
            assert_eq!(of_lot(&lot).len(), 2, "{}", lot.category);
            files.extend(of_lot(&lot));
        }
        assert_eq!(files.len(), 4 + 12 * 2);
        for file in files {
            assert!(file.len() < 100_000);
            pictures::prepare(file).expect("a valid picture");
        }
    }
}
