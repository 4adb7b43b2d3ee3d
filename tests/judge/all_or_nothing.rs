//! Judges the cases that are mainly about `all-or-nothing`.

#[test]
fn each_case_gets_its_verdicts() {
    // Why: each file begins with its own reason.
    super::check_cases("judge/all-or-nothing");
}
