//! Formats times, durations and speeds for the page, using integer arithmetic only.

use super::Lang;

/// Formats the microseconds since the start of the run as the page's clock shows them: `0:04.209`, `1:02:03.004`.
pub fn format_clock(us: i64) -> String {
    let ms = us.max(0) / 1_000;
    let (hours, minutes, seconds) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1_000 % 60);
    if hours > 0 {
        format!("{hours}:{minutes:02}:{seconds:02}.{:03}", ms % 1_000)
    } else {
        format!("{minutes}:{seconds:02}.{:03}", ms % 1_000)
    }
}

/// Like `format_clock`, but without trailing zeros, for the timeline's ruler: `0:03.3`, `0:06`.
pub fn format_clock_short(us: i64) -> String {
    let mut text = format_clock(us);
    let whole = text.len() - 4;
    let kept = text.get(whole..).map_or(0, |decimals| decimals.trim_end_matches('0').trim_end_matches('.').len());
    text.truncate(whole + kept);
    text
}

/// Formats a duration given in microseconds: `250 µs`, `11 ms`, `8.9 s`, `3 min 5 s`.
pub fn format_duration_us(lang: Lang, us: i64) -> String {
    let us = us.max(0);
    if us < 1_000 {
        format!("{us} µs")
    } else if us < 1_000_000 {
        format!("{} ms", us / 1_000)
    } else if us < 120_000_000 {
        tenths(us / 100_000) + lang.pick(" s", "초")
    } else {
        format_duration_ms(us / 1_000, lang)
    }
}

/// Like `format_duration_us`, but shows whole seconds instead of minutes: `150 s`.
pub(super) fn format_exact_duration(lang: Lang, us: i64) -> String {
    if us < 100_000_000 { format_duration_us(lang, us) } else { format!("{}{}", us / 1_000_000, lang.pick(" s", "초")) }
}

/// Like `format_duration_us`, but shows one decimal for durations from 1 to 10 ms (`1.8 ms`). At that scale, the decimal can show which
/// event came first.
pub(super) fn format_precise_duration_us(lang: Lang, us: i64) -> String {
    if (1_000..10_000).contains(&us) { tenths(us / 100) + " ms" } else { format_duration_us(lang, us) }
}

fn tenths(tenths: i64) -> String {
    if tenths % 10 == 0 { (tenths / 10).to_string() } else { format!("{}.{}", tenths / 10, tenths % 10) }
}

/// Formats a playback speed given in millionths of real time: `1/240×`, `1×`, `100×`.
pub fn format_speed(ppm: i64, lang: Lang) -> String {
    if ppm <= 0 {
        lang.pick("paused", "멈춤").to_owned()
    } else if ppm < 950_000 {
        format!("1/{}×", (1_000_000 + ppm / 2) / ppm)
    } else if ppm < 9_950_000 {
        format!("{}×", tenths((ppm + 50_000) / 100_000))
    } else {
        format!("{}×", (ppm + 500_000) / 1_000_000)
    }
}

/// Formats a Unix time in milliseconds as the time of day in UTC: `07:12:05.314`.
pub fn format_time_of_day(ms: i64) -> String {
    let ms = ms.rem_euclid(86_400_000);
    format!("{:02}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1_000 % 60, ms % 1_000)
}

/// Like `format_time_of_day`, but without milliseconds: `07:12:05`.
pub fn format_time_of_day_short(ms: i64) -> String {
    let mut time = format_time_of_day(ms);
    time.truncate(8);
    time
}

/// Formats a Unix time in milliseconds as a local time of day: `16:12:05 UTC+9`. `offset` is the time zone's offset from UTC, in minutes.
/// Returns `None` if `offset` is 0.
pub fn format_local_time(ms: i64, offset: i64) -> Option<String> {
    let (sign, hours, minutes) = (if offset < 0 { '-' } else { '+' }, offset.abs() / 60, offset.abs() % 60);
    let minutes = if minutes == 0 { String::new() } else { format!(":{minutes:02}") };
    (offset != 0).then(|| format!("{} UTC{sign}{hours}{minutes}", format_time_of_day_short(ms + offset * 60_000)))
}

/// Formats a Unix time in milliseconds as a date in UTC: `2026-12-17`.
pub fn format_date(ms: i64) -> String {
    // Howard Hinnant's `civil_from_days`: years begin in March, so that the leap day comes last.
    let days = ms.div_euclid(86_400_000) + 719_468;
    let (era, day_of_era) = (days.div_euclid(146_097), days.rem_euclid(146_097));
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month = (5 * day_of_year + 2) / 153;
    let (day, month) = (day_of_year - (153 * month + 2) / 5 + 1, if month < 10 { month + 3 } else { month - 9 });
    format!("{:04}-{month:02}-{day:02}", era * 400 + year_of_era + i64::from(month <= 2))
}

/// Formats a duration given in milliseconds: `320 ms`, `44.6 s`, `3 min 5 s`, `9 h 12 min`.
pub fn format_duration_ms(ms: i64, lang: Lang) -> String {
    let (hours, minutes, seconds) = (lang.pick(" h", "시간"), lang.pick(" min", "분"), lang.pick(" s", "초"));
    let two = |first: i64, unit: &str, second: i64, smaller: &str| {
        if second == 0 { format!("{first}{unit}") } else { format!("{first}{unit} {second}{smaller}") }
    };
    match ms.max(0) / 1_000 {
        0 => format!("{} ms", ms.max(0)),
        1..60 => tenths((ms + 50) / 100) + seconds,
        all @ 60..3_600 => two(all / 60, minutes, all % 60, seconds),
        all => two(all / 3_600, hours, all / 60 % 60, minutes),
    }
}
