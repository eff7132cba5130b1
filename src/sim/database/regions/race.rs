//! Local writes that race with a replicated one, and restore the item that it expects.

use super::super::item::Key;
use super::super::report::Checked;
use super::Run;
use super::workload::write_item;
use crate::cluster::Network;
use crate::request::Operation;
use crate::time::{Span, Time};

/// One region writes an item. Another then puts and deletes it while that write arrives, and may crash before it has sent them.
pub(super) fn race_with_arrival(run: &mut Run<'_>) -> Checked {
    let (local, key): (usize, Key) = (run.dice.below(2) as usize, run.dice.below(run.workload.keys));
    if run.network == Network::default() || run.host.open().len() < run.host.members.len() {
        return Ok(());
    }
    run.heal()?;
    run.host.latency_us = 0;
    write_item(run, local, key, Operation::DeleteItem)?;
    run.await_responses(0)?;
    run.pass(Span::from_ms(4_000))?;
    isolate(run, local);
    write_item(run, 1 - local, key, Operation::PutItem)?;
    run.await_responses(0)?;
    run.pass(Span::from_ms(1_000))?;

    let (arrives_at, fault_at) = (run.dice.below(3), run.dice.below(12));
    let pause_us = run.dice.pick([0, 1_000, 5_000, 50_000]);
    run.workload.is_transacting = run.dice.one_in(3);
    let put = if run.workload.is_transacting {
        Operation::TransactWriteItems
    } else {
        Operation::PutItem
    };
    let mut writes = [put, Operation::DeleteItem].into_iter();
    for at in 0..3 {
        if at == fault_at {
            let blow = run.draw_blow();
            run.strike(local, blow)?;
        }
        if at == arrives_at {
            run.heal_links()?;
            isolate(run, local);
        } else if let Some(operation) = writes.next() {
            write_item(run, local, key, operation)?;
        }
        let pause = Span::from_micros(run.dice.below(pause_us));
        run.pass(pause)?;
    }
    run.await_responses(0)?;
    if run.dice.one_in(2) {
        while let Some(next) = next_storage_event(run) {
            run.advance_to(next)?;
        }
        let pause = Span::from_micros(run.dice.below(pause_us));
        run.pass(pause)?;
        run.coverage.hit("crash after a race with a replicated write");
        run.restart(false)?;
    }
    run.converge()?;
    run.workload.is_transacting = false;
    Ok(())
}

fn isolate(run: &mut Run<'_>, region: usize) {
    for other in run.host.open().into_iter().filter(|other| *other != region) {
        run.host.cut(region, other);
    }
}

/// The next deadline, while a response waits for its storage.
fn next_storage_event(run: &Run<'_>) -> Option<Time> {
    let next = run.host.next_deadline().filter(|_| run.workload.has_unstored())?;
    Some(next.max(run.timeline.now() + Span::from_micros(1)))
}
