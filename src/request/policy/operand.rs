//! The typed operands of condition operators: numbers, dates and IP ranges.

use crate::time::days_since_epoch;
use crate::value::{Layer, number};
use core::net::IpAddr;
use std::cmp::Ordering;

/// Orders two decimal numbers; `None` if one is no number.
pub(super) fn compare_numbers(a: &str, b: &str) -> Option<Ordering> {
    let canonical = |text| number::canonical(str::as_bytes(text), Layer::Older).ok();
    Some(number::compare(&canonical(a)?, &canonical(b)?))
}

/// Orders two dates; `None` if one is no date.
pub(super) fn compare_dates(a: &str, b: &str) -> Option<Ordering> {
    Some(epoch_ms(a)?.cmp(&epoch_ms(b)?))
}

/// Reads epoch seconds, or a W3C profile of ISO 8601 from `2030` to `2030-01-01T12:00:00.5+01:00`. The default zone is UTC.
fn epoch_ms(text: &str) -> Option<i64> {
    if text.len() != 4
        && let Some(ms) = seconds_as_ms(text)
    {
        return Some(ms);
    }
    let (date, time) = text.split_once('T').unwrap_or((text, "00:00"));
    let mut fields = date.splitn(3, '-');
    let year = field(fields.next()?, 4, 9999)?;
    let mut month_or_day = |max| {
        fields
            .next()
            .map_or(Some(1), |text| field(text, 2, max))
            .filter(|n| *n > 0)
    };
    let days = days_since_epoch(year, month_or_day(12)?, month_or_day(31)?);
    let (clock, zone) = time.split_at(time.find(['Z', '+', '-']).unwrap_or(time.len()));
    let offset_ms = match zone.split_at_checked(1) {
        None | Some(("Z", "")) => 0,
        Some(("+", offset)) => clock_ms(offset)?,
        Some(("-", offset)) => -clock_ms(offset)?,
        Some(_) => return None,
    };
    Some(days * 86_400_000 + clock_ms(clock)? - offset_ms)
}

/// `hh:mm`, `hh:mm:ss` or `hh:mm:ss.s`.
fn clock_ms(text: &str) -> Option<i64> {
    let mut fields = text.splitn(3, ':');
    let minutes = field(fields.next()?, 2, 23)? * 60 + field(fields.next()?, 2, 59)?;
    let ms = fields.next().map_or(Some(0), seconds_as_ms).filter(|ms| *ms < 61_000)?;
    Some(minutes * 60_000 + ms)
}

fn seconds_as_ms(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    if !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    format!("{whole}{fraction:0<3.3}").parse().ok()
}

fn field(text: &str, digits: usize, max: i64) -> Option<i64> {
    let number = text.parse().ok().filter(|number| *number <= max);
    number.filter(|_| text.len() == digits && is_digits(text))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// A CIDR block, or a single address.
pub(super) struct IpRange {
    network: IpAddr,
    prefix: u32,
}

impl IpRange {
    pub(super) fn parse(text: &str) -> Option<IpRange> {
        let (address, prefix) = text.split_once('/').map_or((text, None), |(a, p)| (a, Some(p)));
        let network: IpAddr = address.parse().ok()?;
        let bits = if network.is_ipv4() { 32 } else { 128 };
        let prefix = prefix.map_or(Some(bits), |prefix| prefix.parse().ok())?;
        (prefix <= bits).then_some(IpRange { network, prefix })
    }

    pub(super) fn contains(&self, address: &str) -> bool {
        // A dual-stack socket reports an IPv4 client as `::ffff:127.0.0.1`; a link-local address has a zone.
        let address = address.split('%').next().unwrap_or_default().parse();
        let common_bits = match (self.network, address.map(|address: IpAddr| address.to_canonical())) {
            (IpAddr::V4(network), Ok(IpAddr::V4(address))) => (network.to_bits() ^ address.to_bits()).leading_zeros(),
            (IpAddr::V6(network), Ok(IpAddr::V6(address))) => (network.to_bits() ^ address.to_bits()).leading_zeros(),
            (IpAddr::V4(_) | IpAddr::V6(_), Ok(_) | Err(_)) => return false,
        };
        common_bits >= self.prefix
    }
}
