//! The engine's part of schema upgrades. `pkg-config/src/database/engine/schema-policy.ts` has their rules.

use super::engine::Engine;
use crate::cluster::{SweepState, allow_sweeps, paused_tables, sweep_state};
use crate::request::respond::answer_definition;
use crate::request::wire;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// The engine option `version`, or 0. With one, the engine starts with its TTL sweeps paused.
    #[wasm_bindgen(js_name = wantedVersion)]
    pub fn wanted_version(&self) -> f64 {
        self.wanted_version.unwrap_or(0.0)
    }

    /// The engine option of that name.
    #[wasm_bindgen(js_name = declaredTtl)]
    pub fn declared_ttl(&self) -> Option<String> {
        self.declared_ttl.clone()
    }

    /// See [`allow_sweeps`].
    #[wasm_bindgen(js_name = allowSweeps)]
    pub fn allow_sweeps(&mut self, is_allowed: bool, except: Option<Vec<String>>) {
        allow_sweeps(
            self.database.region.cluster_mut(),
            is_allowed,
            &except.unwrap_or_default(),
        );
    }

    /// See [`paused_tables`].
    #[wasm_bindgen(js_name = pausedTables)]
    pub fn paused_tables(&self) -> Vec<String> {
        paused_tables(self.database.region.cluster())
    }

    /// Three strings for each table whose TTL is on: its name, the attribute, and [`Engine::ttl_changeable_at`].
    #[wasm_bindgen(js_name = ttlTables)]
    pub fn ttl_tables(&self) -> Vec<String> {
        let mut fields = Vec::new();
        for table in self.database.region.cluster().latest_catalog().after(None) {
            if let Some(setting) = table.time_to_live.as_ref().filter(|setting| setting.status.is_on()) {
                fields.push(table.name.as_str().to_owned());
                fields.push(setting.attribute.to_string());
                fields.push(setting.changeable_ms().to_string());
            }
        }
        fields
    }

    /// The response of DescribeTable in JSON, without item counts. Unlike the request, it meets no fault, latency or queue.
    #[wasm_bindgen(js_name = describeTable)]
    pub fn describe_table(&self, table: &str) -> Option<String> {
        let region = &self.database.region;
        let table = region.cluster().latest_catalog().get(table)?;
        let (tree, mut text) = (answer_definition(table, region.executor.origin()).ok()?, Vec::new());
        wire::write_body(&tree, &mut text).ok()?;
        String::from_utf8(text).ok()
    }

    /// Whether an expired item waits for the end of a pause.
    #[wasm_bindgen(js_name = isSweepOverdue)]
    pub fn is_sweep_overdue(&self) -> bool {
        sweep_state(self.database.region.cluster()) == SweepState::Overdue
    }

    /// From when UpdateTimeToLive accepts another change of a table, in epoch milliseconds; 0 if it has had none.
    #[wasm_bindgen(js_name = ttlChangeableAt)]
    pub fn ttl_changeable_at(&self, table: &str) -> f64 {
        let table = self.database.region.executor.catalog().get(table);
        let setting = table.and_then(|table| table.time_to_live.as_ref());
        setting.map_or(0.0, |setting| setting.changeable_ms() as f64)
    }
}
