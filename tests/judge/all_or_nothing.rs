//! Judges the cases of `all-or-nothing`.

#[test]
fn each_case_gets_its_verdicts() {
    // Why: a reader that sees one half of a transaction can't tell that the other is missing.
    super::check_cases("judge/all-or-nothing");
}
