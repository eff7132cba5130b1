//! Reads a database's options from a JS object. The package rejects the options of features that this build lacks.

use super::budget::{self, BudgetHost};
use super::memory::Memory;
use crate::cluster::{InvalidNetwork, Network};
use crate::executor::HostMemory;
use crate::features::Feature;
use crate::http::{DEFAULT_ACCOUNT, Edge};
use crate::region::{ClockStart, RegionOptions};
use crate::shard;
use crate::sigv4::{Credentials, Secret};
use crate::table::Origin;
use crate::time::{Span, Time};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::rc::Rc;
use wasm_bindgen::prelude::*;

/// What `Snowglobe.open` hands to an engine.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct EngineOptions {
    region: Option<String>,
    /// The account that the database belongs to.
    account: Option<String>,
    /// Everything generated follows from it.
    #[serde(with = "seed")]
    pub seed: u64,
    /// Secrets by access key.
    #[cfg_attr(not(feature = "access"), serde(skip))]
    credentials: Option<BTreeMap<String, SecretOption>>,
    /// How many days of the past all tables keep.
    #[cfg_attr(not(feature = "backups"), serde(skip))]
    history: Option<u32>,
    /// How large wasm memory may become.
    memory_limit_bytes: Option<f64>,
    /// The size of the block cache, for a database that is stored.
    cache_bytes: Option<f64>,
    /// Only tests set it, so that small tables have merges of several steps.
    segment_bytes: Option<u32>,
    compresses: Option<bool>,
    numbers_by_date: Option<bool>,
    /// The TTL attributes of the application's template. Only the package reads it.
    pub declared_ttl: Option<String>,
    /// The application's option `version`, or -1 if it has none. Absent for a fork or a shard, which never pause their sweeps.
    pub version: Option<f64>,
    /// See [`Memory::new`].
    budget_bytes: Option<f64>,
    budget_host: Option<BudgetHost>,
    clock: ClockOptions,
    cluster: ClusterOptions,
    #[cfg_attr(not(feature = "spread"), serde(skip))]
    spread: Option<SpreadOptions>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SpreadOptions {
    split_bytes: f64,
    /// The load at which a shard splits, for tests.
    split_rate: Option<u32>,
    address: String,
    entropy: f64,
    salvage: Option<bool>,
    has_archive: Option<bool>,
}

/// How the clock starts.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClockOptions {
    start_ms: f64,
    goes_on: Option<bool>,
    callers_now_ms: Option<f64>,
    callers_until_seconds: f64,
    lead_ms: f64,
    skew_ms: Option<f64>,
    shifts_ttl_from_ms: f64,
    is_paced: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClusterOptions {
    #[cfg_attr(not(feature = "simulation"), serde(skip))]
    network: NetworkOptions,
    #[cfg_attr(not(feature = "simulation"), serde(skip))]
    transient_states: bool,
    #[cfg_attr(not(feature = "simulation"), serde(skip))]
    throttling: bool,
    partitions: Option<u32>,
    thresholds: Thresholds,
}

/// From where on the cluster does something about it.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Thresholds {
    heartbeat_ms: Option<f64>,
    split_bytes: Option<f64>,
    collection_bytes: Option<f64>,
}

/// The secret of an access key as the AWS SDK's credentials have it.
#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SecretOption {
    secret_access_key: String,
    session_token: Option<String>,
    principal: Option<String>,
}

impl SecretOption {
    fn secret(&self) -> Secret {
        Secret {
            key: self.secret_access_key.clone(),
            session_token: self.session_token.clone(),
            principal: self.principal.clone(),
        }
    }
}

impl std::fmt::Debug for SecretOption {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SecretOption")
    }
}

/// What the simulated network does to messages.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NetworkOptions {
    /// Shortest and longest time a message takes.
    pub latency_ms: [f64; 2],
    /// Share of messages that are lost.
    pub loss: f64,
    /// Share of messages that may overtake others.
    pub reorder: f64,
}

/// Partitions a table may be asked to start with.
const PARTITIONS_MAX: u32 = 1_000;

impl EngineOptions {
    /// Reads the object; absent members and `undefined` mean the defaults.
    ///
    /// # Errors
    /// A JS `TypeError` that says what is wrong.
    pub fn read(options: JsValue) -> Result<Self, JsValue> {
        if options.is_undefined() || options.is_null() {
            return Ok(EngineOptions::default());
        }
        serde_wasm_bindgen::from_value(options).map_err(|error| type_error(&format!("options: {error}")))
    }

    /// The memory that the database sees.
    pub fn memory(&self) -> Memory {
        Memory::new(self.memory_limit_bytes, self.budget_bytes, self.budget_host.clone())
    }

    /// The region's options.
    ///
    /// # Errors
    /// A JS `TypeError` for figures out of range.
    pub fn region(&self, memory: &Rc<Memory>) -> Result<RegionOptions, JsValue> {
        let defaults = RegionOptions::default();
        let NetworkOptions {
            latency_ms,
            loss,
            reorder,
        } = self.cluster.network;
        let partitions = self.cluster.partitions.unwrap_or(defaults.partitions);
        if !(1..=PARTITIONS_MAX).contains(&partitions) {
            return Err(type_error(&format!(
                "options: cluster.partitions must be from 1 to {PARTITIONS_MAX}"
            )));
        }
        Ok(RegionOptions {
            origin: Origin::new(self.region_name(), self.account.as_deref().unwrap_or(DEFAULT_ACCOUNT)),
            seed: self.seed,
            network: Network::new(latency_ms, loss, reorder).map_err(bad_network)?,
            transient_states: self.cluster.transient_states,
            history_days: self.history,
            throttling: self.cluster.throttling,
            partitions,
            is_paced: self.clock.is_paced,
            numbers_by_date: self.numbers_by_date == Some(true),
            pauses_sweeps: self.version.is_some(),
            split_bytes: self.cluster.thresholds.split_bytes.map(|bytes| bytes as u64),
            collection_bytes: self.cluster.thresholds.collection_bytes.map(|bytes| bytes as u64),
            heartbeat: (self.cluster.thresholds.heartbeat_ms).map_or(defaults.heartbeat, span_of),
            memory: Rc::clone(memory) as Rc<dyn HostMemory>,
            cache: self
                .cache_bytes
                .map(|bytes| budget::new_cache(bytes as usize, self.segment_bytes)),
            compresses: self.compresses == Some(true),
            clock: ClockStart {
                start: Time::from_ms(self.clock.start_ms),
                goes_on: self.clock.goes_on.unwrap_or(true),
                callers_now: self.clock.callers_now_ms.map(Time::from_ms),
                callers_until_seconds: self.clock.callers_until_seconds as u64,
                lead: Span::of_host(self.clock.lead_ms),
                skew_max: self.clock.skew_ms.map(Span::of_host),
                shifts_ttl_from: Time::from_ms(self.clock.shifts_ttl_from_ms),
            },
        })
    }

    /// The settings of `static spread`.
    pub fn spread(&self) -> Option<shard::Settings> {
        let options = self.spread.as_ref().filter(|_| Feature::Spread.is_built())?;
        Some(shard::Settings {
            split_bytes: options.split_bytes as u64,
            split_rate: options.split_rate.unwrap_or(shard::SPLIT_RATE),
            address: options.address.clone(),
            entropy: options.entropy as u64,
            is_salvaging: options.salvage == Some(true),
            has_archive: options.has_archive == Some(true),
        })
    }

    /// The HTTP edge's options.
    pub fn edge(&self) -> Edge {
        Edge {
            region: self.region_name().to_owned(),
            account: self.account.clone(),
            credentials: self
                .credentials
                .as_ref()
                .filter(|_| Feature::Access.is_built())
                .map(|keys| Credentials::new(keys.iter().map(|(id, secret)| (id.clone(), secret.secret())))),
        }
    }

    fn region_name(&self) -> &str {
        self.region.as_deref().unwrap_or("local-1")
    }
}

#[cfg(feature = "simulation")]
impl NetworkOptions {
    /// Reads the object.
    ///
    /// # Errors
    /// A JS `TypeError` that says what is wrong.
    pub fn read(options: JsValue) -> Result<Self, JsValue> {
        serde_wasm_bindgen::from_value(options).map_err(|error| type_error(&format!("network: {error}")))
    }
}

/// A network that was refused, as a JS error.
pub fn bad_network(reason: InvalidNetwork) -> JsValue {
    type_error(match reason {
        InvalidNetwork::Latency => {
            "network: latencyMs must be [min, max] in milliseconds with 0 <= min <= max <= one day"
        }
        InvalidNetwork::Loss => "network: loss must be at least 0 and below 1",
        InvalidNetwork::Reorder => "network: reorder must be from 0 to 1",
    })
}

/// A length of time that JavaScript names.
pub(super) fn span_of(ms: f64) -> Span {
    // A cast from a float saturates, and turns NaN into zero.
    Span::from_micros((ms * 1000.0).round() as u64)
}

pub(super) fn type_error(text: &str) -> JsValue {
    js_sys::TypeError::new(text).into()
}

/// A seed is a JS number: any whole number that a double holds exactly.
mod seed {
    use serde::{Deserialize, Deserializer, de::Error};

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
        let seed = Option::<f64>::deserialize(deserializer)?.unwrap_or(0.0);
        if seed.fract() != 0.0 || seed.abs() > 9_007_199_254_740_991.0 {
            return Err(D::Error::custom("seed must be a safe integer"));
        }
        Ok(seed as i64 as u64)
    }
}
