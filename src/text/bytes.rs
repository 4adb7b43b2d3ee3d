//! Words for sizes and rates: disks that fill up, replicas that are being copied, and limits.

/// Formats a size with at most three digits: `512 B`, `1.5 MB`, `120 GB`.
pub fn format_bytes(bytes: i64) -> String {
    const UNITS: [&str; 6] = ["B", "kB", "MB", "GB", "TB", "PB"];
    let power = (bytes.max(1).ilog(1_000) as usize).min(UNITS.len() - 1);
    let tenths = i128::from(bytes.max(0)) * 10 / 1_000_i128.pow(power as u32);
    let decimal = if tenths < 1_000 && tenths % 10 != 0 { format!(".{}", tenths % 10) } else { String::new() };
    format!("{}{decimal} {}", tenths / 10, UNITS[power])
}

pub fn format_byte_rate(bytes_per_second: i64) -> String {
    format_bytes(bytes_per_second) + "/s"
}
