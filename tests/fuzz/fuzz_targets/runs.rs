//! Reads any bytes as the stored trees of a catalogue, and as a block and a head whose checksums are right: no panic, and every read ends.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::checksum::crc32c;
use snowglobe::fields::{Decoder, Encoder};
use snowglobe::rows::{Base, TableSnapshot};
use snowglobe::runs::{Cache, Location, Log, Merge, Pager, Round, Runs, SegmentPool, Sizes, Slice, Sums, Unread};
use snowglobe::value::key::{KeyRange, PartitionHash};
use std::ops::ControlFlow;
use std::rc::Rc;

/// Repeats a read until it has no miss. Every segment has the same bytes.
fn load<T>(pager: &Rc<Pager>, segment: &[u8], mut read: impl FnMut() -> Result<T, Unread>) {
    let mut result = read();
    while matches!(result, Err(Unread::Miss)) {
        let round = Round::begin(pager);
        for read in &round.reads {
            let bytes = segment.get(read.range.start as usize..read.range.end as usize);
            round.supply(read, bytes.unwrap_or_default(), false);
        }
        let attempt = round.enter();
        result = read();
        attempt.keep_misses();
    }
}

/// A segment of one block, and a tier that lists it. The block counts as compressed unless `plain_bytes` is 0.
fn segment(block: &[u8], plain_bytes: u32, last: &[u8], head_fields: &[u8]) -> (Vec<u8>, Vec<u8>) {
    let mut head = Encoder(b"SNOWGLOB\x0a\x00\x03\x00".to_vec());
    head.field(1, |out| {
        out.uint(block.len() as u64);
        out.uint(crc32c(&[block]).into());
        out.bytes(last);
        Sums::default().write(out);
    });
    head.field(3, |out| {
        [1, plain_bytes.into()].into_iter().for_each(|number| out.uint(number))
    });
    head.0.extend_from_slice(head_fields);
    let mut tier = Encoder::default();
    if plain_bytes > 0 {
        tier.field(7, |out| out.uint(head.0.len() as u64 + u64::from(plain_bytes)));
    }
    tier.field(1, |out| {
        let location = Location {
            bytes: (head.0.len() + block.len()) as u32,
            ..Location::default()
        };
        location.write(out);
        out.uint(head.0.len() as u64);
        out.uint(crc32c(&[&head.0]).into());
        out.bytes(last);
        Sums::default().write(out);
    });
    ([&head.0, block].concat(), tier.0)
}

fuzz_target!(|data: &[u8]| {
    let pager = Pager::new(Cache::new(0, Sizes::default()), Box::new(|_| true));
    let pool = || SegmentPool {
        pager: pager.clone(),
        segments: Default::default(),
    };
    if let Ok(base) = Base::read(Decoder(data), None, &mut pool()) {
        let (rows, mut range) = (
            TableSnapshot::on(Some(&base), [0, 1 << 63].map(PartitionHash)),
            KeyRange::all(),
        );
        let _ = rows.counts();
        load(&pager, &[], || {
            rows.scan(&mut range, true, &mut |_| ControlFlow::Continue(()))
        });
    }
    if let Ok(log) = Log::read(Decoder(data), &mut pool()) {
        load(&pager, &[], || log.first_key_at(1));
    }

    let mut input = Decoder(data);
    let (Ok(last), Ok(head_fields), Ok(tier_fields)) = (input.bytes(), input.bytes(), input.bytes()) else {
        return;
    };
    let plain_bytes = input.u32().unwrap_or(0);
    let (segment, tier) = segment(input.0, plain_bytes, last, head_fields);
    let (mut runs, mut pool) = (Runs::default(), pool());
    for fields in [tier_fields, &[]] {
        let _ = runs.read_tier(Decoder(&[&tier, fields].concat()), &mut pool);
    }
    let stored = segment.clone();
    let is_local = stored.len().is_multiple_of(2);
    pager.set_direct_reader(
        Box::new(move |_, offset, target| {
            let bytes = stored.get(offset as usize..offset as usize + target.len());
            bytes.map(|bytes| target.copy_from_slice(bytes)).is_some()
        }),
        is_local,
    );
    pager.begin_request();
    load(&pager, &segment, || runs.get(last, || true, |_| ()));
    pager.end_request();
    load(&pager, &segment, || runs.sums_from(last));
    for is_forward in [true, false] {
        let mut scan = runs.scan(&KeyRange::all(), is_forward, 100);
        load(&pager, &segment, || {
            while scan.next_entry()?.is_some() {}
            Ok(())
        });
    }
    if let Some(tier) = runs.plan_merge(true, false, 1) {
        let mut merge = Merge::new(&runs, tier, &pager, true).unwrap();
        load(&pager, &segment, || {
            while !merge.run(&mut Slice::default())? {}
            merge.apply(&mut runs, tier);
            Ok(())
        });
    }
});
