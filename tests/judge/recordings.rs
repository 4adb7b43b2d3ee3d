//! Judges the recordings of real clients in `tests/runs`.

#[test]
fn each_recording_gets_its_verdicts() {
    // Why: real clients fetch ahead, retry and close in ways that simulated ones don't.
    super::check_cases("runs");
}
