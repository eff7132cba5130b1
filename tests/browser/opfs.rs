//! The single-file store on a real `FileSystemSyncAccessHandle`.

use js_sys::{Array, Reflect, Uint8Array};
use snowglobe::js::opfs::OpfsStore;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_test::wasm_bindgen_test;
use web_sys::{
    FileSystemDirectoryHandle, FileSystemFileHandle, FileSystemGetFileOptions, FileSystemReadWriteOptions,
    FileSystemSyncAccessHandle, WorkerGlobalScope,
};

async fn open_file(name: &str) -> FileSystemSyncAccessHandle {
    let storage = js_sys::global()
        .unchecked_into::<WorkerGlobalScope>()
        .navigator()
        .storage();
    let root: FileSystemDirectoryHandle = storage.get_directory().await.unwrap().unchecked_into();
    let options = FileSystemGetFileOptions::new();
    options.set_create(true);
    let file = root.get_file_handle_with_options(name, &options).await.unwrap();
    let file: FileSystemFileHandle = file.unchecked_into();
    file.create_sync_access_handle().await.unwrap().unchecked_into()
}

fn write(store: &mut OpfsStore, key: &str, value: Option<&[u8]>) -> Result<(), JsValue> {
    let value = value.map_or(JsValue::UNDEFINED, |bytes| Uint8Array::from(bytes).into());
    store.batch(&Array::of1(&key.into()), &Array::of1(&value))
}

fn property(error: &JsValue, name: &str) -> String {
    Reflect::get(error, &name.into()).unwrap().as_string().unwrap()
}

#[wasm_bindgen_test]
async fn values_survive_reopening() {
    let large: Vec<u8> = (0..300_000u32).map(|at| (at % 251) as u8).collect();
    let handle = open_file("reopened").await;
    let mut store = OpfsStore::new(handle.clone()).unwrap();
    write(&mut store, "run/1", Some(&large)).unwrap();
    write(&mut store, "run/2", Some(b"deleted")).unwrap();
    write(&mut store, "run/2", None).unwrap();
    store.append("journal", b"one ").unwrap();
    store.append("journal", b"two").unwrap();
    handle.close();
    let error = store.append("journal", b"closed").unwrap_err();
    assert_eq!(property(&error, "name"), "InvalidStateError");

    let store = OpfsStore::new(open_file("reopened").await).unwrap();
    assert_eq!(store.list("run/").to_vec(), ["run/1"]);
    assert_eq!(store.read("journal", 0, u32::MAX).unwrap().unwrap(), b"one two");
    assert_eq!(store.read("run/1", 295_000, 8_192).unwrap().unwrap(), large[295_000..]);
    assert_eq!(store.read("run/2", 0, 1).unwrap(), None);
}

#[wasm_bindgen_test]
async fn the_file_shrinks_after_a_delete() {
    let handle = open_file("shrinking").await;
    let mut store = OpfsStore::new(handle.clone()).unwrap();
    write(&mut store, "large", Some(&vec![1; 4 << 20])).unwrap();
    write(&mut store, "last", Some(b"kept")).unwrap();
    write(&mut store, "large", None).unwrap();
    assert!(handle.get_size().unwrap() > 4e6);
    while store.reclaim().unwrap() {}
    assert!(handle.get_size().unwrap() < 2e5);
    assert_eq!(store.read("last", 0, 10).unwrap().unwrap(), b"kept");
}

#[wasm_bindgen_test]
async fn errors_have_a_reason() {
    let handle = open_file("damaged").await;
    let mut store = OpfsStore::new(handle.clone()).unwrap();
    let keys = Array::of2(&"valid".into(), &"invalid".into());
    let values = Array::of2(&Uint8Array::new_with_length(1), &"a string".into());
    assert_eq!(property(&store.batch(&keys, &values).unwrap_err(), "reason"), "failed");
    assert_eq!(store.list("").length(), 0);

    // The first log follows the two header blocks.
    write(&mut store, "empty", Some(b"")).unwrap();
    let options = FileSystemReadWriteOptions::new();
    options.set_at(8_192.0);
    handle.write_with_u8_array_and_options(b"junk", &options).unwrap();
    assert_eq!(property(&OpfsStore::new(handle).err().unwrap(), "reason"), "damaged");
}
