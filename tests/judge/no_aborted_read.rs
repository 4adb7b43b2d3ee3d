//! Judges the cases that are mainly about `no-aborted-read`.

#[test]
fn each_case_gets_its_verdicts() {
    // Why: each file begins with its own reason.
    super::check_cases("judge/no-aborted-read");
}
