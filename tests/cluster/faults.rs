//! Faults that a caller has set: what they strike is refused or done, as they say, whatever the network.

use super::door::{Door, INDEXED_TABLE, network, put_body};
use snowglobe::executor::Response;
use snowglobe::lab::inject::{Effect, Exception, Fault, Selector};
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation;
use snowglobe::time::Span;

const ANY: Selector = Selector::Matching {
    operation: None,
    table: None,
};

fn once(selector: Selector, after: u32, effect: Effect) -> Fault {
    Fault {
        selector,
        after,
        times: Some(1),
        effect,
        delay: Span::ZERO,
    }
}

#[test]
fn a_refused_write_is_not_done_and_one_whose_answer_is_lost_is() {
    for latency in [0.0, 3.0] {
        let mut door = Door::on(network([latency, latency], 0.0, 0.0));
        door.ok(Operation::CreateTable, INDEXED_TABLE);
        let refused = Effect::Reject(Exception::InternalServerError);
        let lost = Effect::LoseResponse(Exception::InternalServerError);
        let refused = door.region.faults.add(once(ANY, 1, refused));
        let lost = door.region.faults.add(once(ANY, 2, lost));
        let answers = [1, 2, 3, 4].map(|number| door.call(Operation::PutItem, &put_body(number, "red")).is_ok());
        assert_eq!(answers, [true, false, false, true]);
        assert_eq!(
            (door.region.faults.hits(refused), door.region.faults.hits(lost)),
            (1, 1)
        );
        door.settle();
        assert_eq!((door.scan_count(None), door.scan_count(Some("global"))), (3, 3));
    }
}

#[test]
fn an_index_out_of_capacity_is_named() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    door.region.faults.add(once(ANY, 0, Effect::Throttle));
    let scan = r#"{"TableName":"Things","IndexName":"global"}"#;
    let error = door.call(Operation::Scan, scan).unwrap_err();
    let [reason] = error.throttling_reasons() else {
        panic!("{error:?}")
    };
    assert_eq!(reason.name(), "IndexReadKeyRangeThroughputExceeded");
    let arn = "arn:aws:dynamodb:local-1:000000000000:table/Things/index/global";
    assert_eq!(reason.resource, arn);
}

#[test]
fn an_answer_that_is_held_back_is_due_at_its_time() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    door.settle();
    let mut late = once(Selector::All, 1, Effect::None);
    late.delay = Span::from_ms(50);
    door.region.faults.add(late);
    door.put(1, "red");
    let Response::Pending(ticket) = door.begin(Operation::PutItem, &put_body(2, "red")) else {
        panic!("the second request waits")
    };
    assert_eq!(door.region.executor.pending.count(), 1);
    assert_eq!(door.region.next_deadline(), Some(door.now + Span::from_ms(50)));
    assert_eq!(door.scan_count(None), 2);
    assert_eq!(door.region.fork().executor.pending.count(), 0);
    door.advance_ms(49);
    assert!(door.region.next_completion().is_none());
    door.advance_ms(1);
    let (answered, result) = door.region.next_completion().unwrap();
    assert!(answered == ticket && result.is_ok());
    assert_eq!(door.region.next_deadline(), None);
}
