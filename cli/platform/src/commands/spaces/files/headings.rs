//! Matches the headings of a user's own table with the schema's fields.

use processing_unit::units::manifest::schema::subschemas;
use serde_json::Value;

use super::cells;

/// The declared fields of all variants of `objects`.
fn properties<'a>(root: &'a Value, objects: &[&'a Value]) -> Vec<(&'a str, &'a Value)> {
    objects
        .iter()
        .flat_map(|&object| subschemas(root, object).unwrap_or_default())
        .filter_map(|schema| schema["properties"].as_object())
        .flatten()
        .map(|(name, schema)| (name.as_str(), schema))
        .collect()
}

fn folded(name: &str) -> String {
    name.to_lowercase().replace([' ', '_', '-'], "")
}

/// Whether the heading is a dotted path into a field of the schema. Rejects a misspelt field, and notes an unknown one.
pub(super) fn is_path(
    root: &Value,
    heading: &str,
    notes: &mut Vec<String>,
) -> Result<bool, String> {
    let mut known = properties(root, &[root]);
    if heading.is_empty() || known.iter().any(|&(name, _)| name == heading) {
        return Ok(false);
    }
    for (depth, part) in heading.split('.').enumerate() {
        let exact = known.iter().filter(|&&(name, _)| name == part);
        let schemas: Vec<&Value> = exact.map(|&(_, schema)| schema).collect();
        if schemas.is_empty() {
            if let Some((name, _)) = known
                .iter()
                .find(|&&(name, _)| folded(name) == folded(part))
            {
                return Err(format!(
                    "the schema spells `{part}` as `{name}`: rename the column `{heading}`"
                ));
            }
            if !known.is_empty() {
                notes.push(format!("the column `{heading}` is not in the schema"));
            }
            return Ok(depth > 0);
        }
        known = properties(root, &schemas);
    }
    Ok(true)
}

/// The JSON object that has each JSON text at its path, in the order of the columns. No path is empty.
pub(super) fn object(fields: &[(Vec<&str>, String)]) -> Result<String, String> {
    let (mut members, mut nested) = (Vec::new(), Vec::new());
    for (path, json) in fields {
        let name = path[0];
        if path.len() == 1 {
            members.push(format!("{}:{json}", cells::string(name)));
        } else if !nested.contains(&name) {
            nested.push(name);
            let inner: Vec<_> = fields
                .iter()
                .filter(|(other, _)| other[0] == name)
                .map(|(other, json)| (other[1..].to_vec(), json.clone()))
                .collect();
            if inner.iter().any(|(rest, _)| rest.is_empty()) {
                return Err(format!("fill either `{name}` or the columns of its fields"));
            }
            members.push(format!("{}:{}", cells::string(name), object(&inner)?));
        }
    }
    Ok(format!("{{{}}}", members.join(",")))
}
