//! Clocks that are not the region's: that of those who call, and the one that a region was stored by.

use super::door::{Door, START, TABLE};
use super::storage::{restore, snapshot};
use super::streams::streaming_table;
use serde_json::json;
use snowglobe::region::{ClockStart, RegionOptions};
use snowglobe::request::Operation;
use snowglobe::time::{CallersClock, Span, Time};

const ENABLE: &str = r#"{"TableName":"Things","TimeToLiveSpecification":{"Enabled":true,"AttributeName":"ttl"}}"#;
const HOUR_MS: u64 = 60 * 60 * 1000;
/// What time it is where the callers are: in 2026, while the region is in 2030.
const CALLERS: u64 = 1_797_600_000;

/// The region's second.
fn second(door: &Door) -> u64 {
    door.now.whole_ms() / 1000
}

/// The callers' clock stands at `now` while the region goes its way.
fn callers_at(door: &mut Door, now: u64) {
    let ahead = second(door).cast_signed() - now.cast_signed();
    door.region.set_callers_clock(CallersClock {
        until_seconds: START.whole_ms() / 1000,
        ahead_seconds: ahead,
        former: None,
    });
}

fn put(door: &mut Door, number: u32, ttl: u64, text: &str) {
    let item = json!({ "pk": { "S": "p" }, "sk": { "N": number.to_string() }, "ttl": { "N": ttl.to_string() }, "text": { "S": text } });
    door.ok(
        Operation::PutItem,
        &json!({ "TableName": "Things", "Item": item }).to_string(),
    );
}

fn expiring() -> Door {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, TABLE);
    door.ok(Operation::UpdateTimeToLive, ENABLE);
    door
}

#[test]
fn an_hour_of_the_callers_is_an_hour_of_the_region() {
    let mut door = expiring();
    callers_at(&mut door, CALLERS);
    put(&mut door, 1, CALLERS + 3_600, "theirs");
    let own = second(&door) + 3_600;
    put(&mut door, 2, own, "the region's");
    door.advance_ms(HOUR_MS - 1_000);
    assert_eq!(door.scan_count(None), 2);
    door.advance_ms(6_000);
    assert_eq!(door.scan_count(None), 0);
    // The region has been moved on by a day; their clock stands where it was.
    door.advance_ms(24 * HOUR_MS);
    callers_at(&mut door, CALLERS);
    put(&mut door, 3, CALLERS + 3_600, "new");
    put(&mut door, 4, CALLERS - 60, "expired as it is written");
    door.advance_ms(5_000);
    assert_eq!(door.scan_count(None), 1);
    door.advance_ms(HOUR_MS);
    assert_eq!(door.scan_count(None), 0);
}

#[test]
fn an_item_that_is_changed_keeps_the_hour_that_it_was_given() {
    let mut door = expiring();
    callers_at(&mut door, CALLERS);
    put(&mut door, 1, CALLERS + 3_600, "first");
    put(&mut door, 2, CALLERS + 3_600, "first");
    door.advance_ms(HOUR_MS / 2);
    callers_at(&mut door, CALLERS);
    put(&mut door, 1, CALLERS + 3_600, "second");
    put(&mut door, 2, CALLERS + 7_200, "and longer");
    door.advance_ms(HOUR_MS / 2 + 5_000);
    assert_eq!(door.scan_count(None), 1);
    door.advance_ms(HOUR_MS * 3 / 2 + 5_000);
    assert_eq!(door.scan_count(None), 0);
    assert_eq!(door.region.next_deadline(), None);
}

/// The region as it goes on after it was stored, by a clock that starts at `start`.
fn reopened(door: &Door, start: Time, goes_on: bool) -> Door {
    let options = RegionOptions {
        clock: ClockStart {
            start,
            goes_on,
            ..ClockStart::default()
        },
        ..RegionOptions::default()
    };
    let region = restore(&snapshot(door), options);
    Door {
        now: region.now(),
        region,
    }
}

#[test]
fn a_region_that_was_ahead_goes_on_by_the_clock_that_it_is_opened_with() {
    let mut door = expiring();
    let ttl = second(&door) + 3_600;
    put(&mut door, 1, ttl, "an hour left");
    let today = Time::from_whole_ms(CALLERS * 1000);
    let mut again = reopened(&door, today, false);
    assert_eq!(again.region.now(), today);
    put(&mut again, 2, CALLERS + 7_200, "two hours left");
    again.advance_ms(HOUR_MS - 10_000);
    assert_eq!(again.scan_count(None), 2);
    again.advance_ms(20_000);
    assert_eq!(again.scan_count(None), 1);
    // Time to live was changed an hour ago at most, by either clock.
    let disable = ENABLE.replace("true", "false");
    again.ok(Operation::UpdateTimeToLive, &disable);
}

#[test]
fn a_virtual_clock_goes_on_where_it_was() {
    let mut door = expiring();
    door.advance_ms(24 * HOUR_MS);
    let mut again = reopened(&door, START, true);
    assert_eq!(again.region.now(), START + Span::from_ms(24 * HOUR_MS));
    let ttl = second(&again) + 60;
    put(&mut again, 1, ttl, "a minute");
    again.advance_ms(66_000);
    assert_eq!(again.scan_count(None), 0);
}

#[test]
fn records_of_a_clock_that_was_ahead_are_forgotten_after_a_day() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, &streaming_table("KEYS_ONLY"));
    door.put(1, "red");
    let mut again = reopened(&door, Time::from_whole_ms(CALLERS * 1000), false);
    again.put(2, "red");
    let arn = again.stream_arn();
    assert_eq!(again.records(&arn).len(), 2);
    again.advance_ms(25 * HOUR_MS);
    again.put(3, "red");
    assert_eq!(again.records(&arn).len(), 1);
}
