//! The exported engine.

use snowglobe::js::engine::{Engine, operations};
use snowglobe::js::snapshot::RestoreJob;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_test::wasm_bindgen_test;

#[wasm_bindgen_test]
fn an_engine_answers_bad_calls_and_goes_on() {
    let mut engine = Engine::new(JsValue::UNDEFINED).unwrap();
    engine.request_buffer(64);
    let list_tables = operations().split(' ').position(|name| name == "ListTables").unwrap();
    // The request area is zeroed memory, which is no request tree.
    assert_eq!(engine.call(list_tables, 64, 0.0), 1);
    assert_eq!(engine.call(usize::MAX, 0, f64::NAN), 1);
    assert_eq!(engine.call(list_tables, usize::MAX, -1.0), 1);
    assert_eq!(engine.exchange(64, 0.0, 0.0), 1);
    assert!(engine.next_deadline().is_nan());
    let restored = |bytes: &[u8]| {
        let mut job = RestoreJob::new(JsValue::UNDEFINED)?;
        job.feed(bytes)?;
        job.finish()
    };
    assert!(restored(b"not a snapshot").is_err());
    let mut snapshot = engine.start_snapshot().unwrap();
    let whole = snapshot.next_piece().unwrap().unwrap();
    assert_eq!(snapshot.next_piece().unwrap(), Some(Vec::new()));
    assert!(restored(&whole).is_ok());
}

#[wasm_bindgen_test]
fn options_that_are_wrong_are_named() {
    let options = js_sys::JSON::parse(r#"{"cluster": {"network": {"latencyMs": [5, 1]}}}"#).unwrap();
    let error = Engine::new(options).err().unwrap();
    assert!(
        error
            .unchecked_into::<js_sys::Error>()
            .message()
            .includes("latencyMs", 0)
    );
}
