//! The single-file store on a `FileSystemSyncAccessHandle`, as pkg-config/src/hosts/browser/opfs.ts uses it.

use crate::opfs::{Error, File, Store};
use js_sys::{Array, Reflect, Uint8Array};
use wasm_bindgen::prelude::*;
use web_sys::{FileSystemReadWriteOptions, FileSystemSyncAccessHandle};

struct AccessHandle {
    handle: FileSystemSyncAccessHandle,
    options: FileSystemReadWriteOptions,
}

impl File for AccessHandle {
    type Error = JsValue;

    fn size(&self) -> Result<u64, JsValue> {
        Ok(self.handle.get_size()? as u64)
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> Result<(), JsValue> {
        self.options.set_at(offset as f64);
        if self.handle.read_with_u8_array_and_options(buffer, &self.options)? != buffer.len() as f64 {
            return Err(failure("failed", "a read was incomplete"));
        }
        Ok(())
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), JsValue> {
        self.options.set_at(offset as f64);
        // A write that runs out of space may return a short count instead of throwing.
        if self.handle.write_with_u8_array_and_options(bytes, &self.options)? != bytes.len() as f64 {
            return Err(failure("full", "a write was incomplete"));
        }
        Ok(())
    }

    fn resize(&mut self, size: u64) -> Result<(), JsValue> {
        self.handle.truncate_with_f64(size as f64)
    }

    fn flush(&mut self) -> Result<(), JsValue> {
        self.handle.flush()
    }
}

/// An error with the `reason` of a `StorageError`.
fn failure(reason: &str, message: &str) -> JsValue {
    let error = JsValue::from(js_sys::Error::new(message));
    // Setting a property of a new object cannot fail.
    let _ = Reflect::set(&error, &"reason".into(), &reason.into());
    error
}

impl From<Error<JsValue>> for JsValue {
    fn from(error: Error<JsValue>) -> JsValue {
        match error {
            Error::File(cause) => cause,
            Error::Damaged(message) => failure("damaged", message),
            Error::Newer => failure("newer", "the file has a later format version"),
            Error::TooLarge => failure("full", "the size limit of the file format is exceeded"),
        }
    }
}

/// A key-value store in one OPFS file. Its methods throw the browser's error, or an `Error` with a `reason`.
#[wasm_bindgen]
pub struct OpfsStore(Store<AccessHandle>);

#[wasm_bindgen]
impl OpfsStore {
    /// Opens or creates the store. The caller closes the handle.
    #[wasm_bindgen(constructor)]
    pub fn new(
        #[wasm_bindgen(unchecked_param_type = "object")] handle: FileSystemSyncAccessHandle,
    ) -> Result<OpfsStore, JsValue> {
        let options = FileSystemReadWriteOptions::new();
        Ok(OpfsStore(Store::open(AccessHandle { handle, options })?))
    }

    /// Up to `length` bytes of a value from `offset`.
    pub fn read(&self, key: &str, offset: u32, length: u32) -> Result<Option<Vec<u8>>, JsValue> {
        Ok(self.0.read(key, offset, length)?)
    }

    /// The keys that begin with `prefix`.
    #[wasm_bindgen(unchecked_return_type = "string[]")]
    pub fn list(&self, prefix: &str) -> Array {
        self.0.list(prefix).map(JsValue::from).collect()
    }

    /// Atomically sets each key to the value at the same index, or deletes it if that is undefined.
    pub fn batch(
        &mut self,
        #[wasm_bindgen(unchecked_param_type = "string[]")] keys: &Array,
        #[wasm_bindgen(unchecked_param_type = "(Uint8Array | undefined)[]")] values: &Array,
    ) -> Result<(), JsValue> {
        let mut owned = Vec::new();
        for at in 0..keys.length() {
            let value = values.get(at);
            let bytes = value.dyn_ref().map(Uint8Array::to_vec);
            let key = keys.get(at).as_string();
            let key = key.filter(|_| bytes.is_some() || value.is_undefined());
            let invalid = || failure("failed", "a key must be a string, and a value a Uint8Array");
            owned.push((key.ok_or_else(invalid)?, bytes));
        }
        let operations = owned.iter().map(|(key, value)| (key.as_str(), value.as_deref()));
        Ok(self.0.batch(&operations.collect::<Vec<_>>())?)
    }

    /// Appends to a value, creating it if necessary.
    pub fn append(&mut self, key: &str, bytes: &[u8]) -> Result<(), JsValue> {
        Ok(self.0.append(key, bytes)?)
    }

    /// Does one step of shrinking the file. Returns false if there was nothing to do.
    pub fn reclaim(&mut self) -> Result<bool, JsValue> {
        Ok(self.0.reclaim()?)
    }

    /// Prepares the file for closing.
    pub fn seal(&mut self) -> Result<(), JsValue> {
        Ok(self.0.seal()?)
    }
}
