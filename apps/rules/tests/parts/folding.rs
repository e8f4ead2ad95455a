//! Folding names and codes for comparison.

use app_rules::{fold, fold_code};
use xxhash_rust::xxh3::Xxh3;

#[test]
fn spellings_of_one_name_match() {
    for (stored, typed) in [
        ("José Núñez", "jose nunez"),
        ("Zoe\u{301} Lefe\u{300}vre", "ZOÉ LEFÈVRE"),
        ("Weiß", "WEISS"),
        ("GROẞ", "gross"),
        ("Пётр Ковалёв", "петр КОВАЛЕВ"),
        ("İpek Işık", "ipek isik"),
        ("Łukasz Søndergård", "lukasz sondergard"),
        ("Nguyễn Đức", "nguyen duc"),
        ("Οδυσσεύς", "ΟΔΥΣΣΕΥΣ"),
        ("O’Dowd D´Arcy", "o'dowd d'arcy"),
        ("Müller\u{2011}Lüdenscheidt", "muller–ludenscheidt"),
        ("ＶＩＰ－２０", "vip-20"),
        ("ｶﾞｲﾄﾞ", "ガイド"),
        ("مُحَمَّد", "محمد"),
        (
            "\u{feff} Ann\u{a0}\u{200b} Lee\u{ad}s\u{200e}\n",
            "ann lees",
        ),
    ] {
        assert_eq!(fold(stored), fold(typed), "{stored}");
    }
    assert_eq!(fold("  Zoé\t de  la Rue "), "zoe de la rue");
    assert_eq!(fold_code("Früh – 10\u{2060}"), "fruh-10");
}

#[test]
fn different_names_stay_different() {
    for (one, other) in [("カ", "ガ"), ("कम", "काम"), ("A-1", "A1"), ("王", "玉")] {
        assert_ne!(fold_code(one), fold_code(other));
    }
}

/// Fails if a new compiler or library folds any character differently: replicas of two builds would then disagree.
#[test]
fn every_build_folds_every_character_identically() {
    let mut digest = Xxh3::new();
    for character in '\0'..='\u{1ffff}' {
        let folded = fold(character.encode_utf8(&mut [0; 4]));
        assert_eq!(fold(&folded), folded, "{character:?} folds twice");
        digest.update(folded.as_bytes());
        digest.update(&[0]);
    }
    assert_eq!(digest.digest(), 5_487_571_141_925_642_316);
}
