//! How a build is named to people.

/// Spells out a version such as `1.0.0+0123abcd`, with the highest feature level that its build supports.
pub(crate) fn describe(version: &str, feature_level: Option<u16>) -> String {
    let (number, commit) = version.split_once('+').unwrap_or((version, ""));
    let commit = (!commit.is_empty()).then(|| format!("commit {commit}"));
    let level = feature_level.map(|level| format!("feature level {level}"));
    let details = Vec::from_iter(commit.into_iter().chain(level));
    match details.is_empty() {
        true => number.to_owned(),
        false => format!("{number} ({})", details.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_of_an_earlier_release_has_no_details() {
        assert_eq!(describe("0.1.0", None), "0.1.0");
        let expected = "1.0.0 (commit 0123abcd, feature level 34)";
        assert_eq!(describe("1.0.0+0123abcd", Some(34)), expected);
    }
}
