//! Helpers that read recorded facts from JSON and compare our results with them.

use super::Case;
use serde_json::Value;

/// The array `key`, or an empty one if it is missing.
pub(crate) fn array<'a>(of: &'a Value, key: &str) -> &'a [Value] {
    of[key].as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn int(of: &Value, key: &str) -> i64 {
    of[key].as_i64().unwrap_or_else(|| panic!("{key} is {}, expected an integer, in {of}", of[key]))
}

pub(crate) fn int32(of: &Value, key: &str) -> i32 {
    i32::try_from(int(of, key)).unwrap_or_else(|_| panic!("{key} is {}, expected 32 bits", of[key]))
}

/// The boolean `key`, or false if it is missing.
pub(crate) fn boolean(of: &Value, key: &str) -> bool {
    of[key].as_bool().unwrap_or(false)
}

pub(crate) fn text<'a>(of: &'a Value, key: &str) -> &'a str {
    of[key].as_str().unwrap_or_else(|| panic!("{key} is {}, expected text, in {of}", of[key]))
}

pub(crate) fn ints(of: &Value) -> Vec<i32> {
    let all = of.as_array().map_or(&[][..], Vec::as_slice);
    all.iter().map(|n| i32::try_from(n.as_i64().expect("an integer")).expect("32 bits")).collect()
}

pub(crate) fn texts(of: &Value) -> Vec<&str> {
    of.as_array().map_or(&[][..], Vec::as_slice).iter().map(|t| t.as_str().expect("text")).collect()
}

/// Builds a case from each entry of the array `key`. `answer` returns the actual and the expected value.
pub(crate) fn cases_from_array(facts: &Value, key: &str, mut answer: impl FnMut(&Value) -> (Value, Value)) -> Vec<Case> {
    let cases = array(facts, key).iter().enumerate();
    cases
        .map(|(i, fact)| {
            let (found, expected) = answer(fact);
            let cite = fact["cite"].as_str().or(facts["cite"].as_str()).unwrap_or("-");
            Case { location: format!("{key}[{i}] ({cite})"), expected, found }
        })
        .collect()
}

/// Compares a sequence of steps and returns the first mismatch, or two nulls. `answer` returns the actual and the expected value of a step.
pub(crate) fn first_mismatch<'a>(
    steps: impl IntoIterator<Item = &'a Value>,
    mut answer: impl FnMut(&'a Value) -> (Value, Value),
) -> (Value, Value) {
    for (i, step) in steps.into_iter().enumerate() {
        let (found, expected) = answer(step);
        if found != expected {
            return (serde_json::json!({ "step": i, "answer": found }), serde_json::json!({ "step": i, "answer": expected }));
        }
    }
    (Value::Null, Value::Null)
}
