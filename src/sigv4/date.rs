//! Dates of signatures: `YYYYMMDD'T'HHMMSS'Z'` and seconds since the epoch, both ways.

use crate::time::{date_of, days_since_epoch};

const SECONDS_A_DAY: i64 = 86_400;

/// Seconds since the epoch of a date in ISO 8601's basic format, or `None` if it is none.
pub fn parse(text: &str) -> Option<i64> {
    let bytes = text.as_bytes();
    if bytes.len() != 16 || bytes.get(8) != Some(&b'T') || bytes.get(15) != Some(&b'Z') {
        return None;
    }
    let number = |range: std::ops::Range<usize>| -> Option<i64> {
        let digits = text.get(range)?;
        digits
            .bytes()
            .all(|digit| digit.is_ascii_digit())
            .then(|| digits.parse().ok())?
    };
    let (year, month, day) = (number(0..4)?, number(4..6)?, number(6..8)?);
    let (hour, minute, second) = (number(9..11)?, number(11..13)?, number(13..15)?);
    let days = days_since_epoch(year, month, day);
    let is_date = date_of(days) == (year, month, day);
    let is_time = hour < 24 && minute < 60 && second <= 60;
    (is_date && is_time).then_some(days * SECONDS_A_DAY + hour * 3600 + minute * 60 + second)
}

/// A date in ISO 8601's basic format.
pub fn format(epoch_seconds: i64) -> String {
    let (year, month, day) = date_of(epoch_seconds.div_euclid(SECONDS_A_DAY));
    let second = epoch_seconds.rem_euclid(SECONDS_A_DAY);
    let (hour, minute, second) = (second / 3600, second / 60 % 60, second % 60);
    format!("{year:04}{month:02}{day:02}T{hour:02}{minute:02}{second:02}Z")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn known_instants() {
        for (text, seconds) in [
            ("19700101T000000Z", 0),
            ("20150830T123600Z", 1_440_938_160),
            ("20000229T235959Z", 951_868_799),
            ("21000301T000000Z", 4_107_542_400),
        ] {
            assert_eq!(parse(text), Some(seconds));
            assert_eq!(format(seconds), text);
        }
        for text in [
            "",
            "20150830T123600",
            "2015-08-30T12:36:00Z",
            "20151330T123600Z",
            "20150231T123600Z",
            "21000229T123600Z",
            "20150800T123600Z",
            "20150030T123600Z",
            "2015083+T123600Z",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn formatted_dates_parse_back(seconds in 0i64..4_000_000_000) {
            prop_assert_eq!(parse(&format(seconds)), Some(seconds));
        }
    }
}
