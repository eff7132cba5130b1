//! Reads any bytes as a compressed block and as a commit batch: no panic, and no output above the limit. Any records read back.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::compression::{Compressor, PLAIN_BYTES_MAX, decompress};
use snowglobe::fields::{Decoder, Encoder};
use snowglobe::store::compressed;

fuzz_target!(|data: &[u8]| {
    let mut input = Decoder(data);
    if let Ok(length) = input.uint()
        && let Ok(plain) = decompress(input.0, length as usize)
    {
        assert!(plain.len() as u64 == length && plain.capacity() <= PLAIN_BYTES_MAX);
    }
    let _ = compressed::expand(data, &mut |records| {
        assert!(records.len() <= PLAIN_BYTES_MAX.max(data.len()));
        Ok(())
    });

    let plain = data.repeat(3);
    if let Some(mut block) = Compressor::default().compress(&plain).map(Vec::from) {
        assert_eq!(decompress(&block, plain.len()).as_ref(), Ok(&plain));
        let at = data.iter().map(|byte| usize::from(*byte)).sum::<usize>() % block.len();
        block[at] ^= data[0];
        assert!(decompress(&block, plain.len()).map_or(true, |damaged| damaged.len() == plain.len()));
    }

    let (mut records, mut found) = (Encoder::default(), Vec::new());
    for content in plain.split(|byte| *byte == 0) {
        records.uint(2);
        records.bytes(content);
    }
    let mut batch = records.0.clone();
    compressed::compress(&mut batch, 0);
    let length = compressed::expand(&batch, &mut |records| {
        found.extend_from_slice(records);
        Ok(())
    });
    assert_eq!((length, found), (Ok(records.0.len()), records.0));
});
