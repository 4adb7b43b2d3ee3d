//! Lets a test with many random runs make a few by default, and all of them under `cargo xtask test --long`.

/// Returns `long` if `LONG_TESTS=1` is set, and otherwise `short`.
pub(crate) fn short_or_long<T>(short: T, long: T) -> T {
    if std::env::var_os("LONG_TESTS").is_some_and(|value| value == "1") { long } else { short }
}
