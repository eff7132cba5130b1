//! Metrics as numbers: the package puts the words to them.

use super::engine::Engine;
use super::options::type_error;
use super::to_js;
use crate::cluster::{self, Trial};
use crate::error::throttling::Access;
use crate::metrics::{Metric, Names, Query, Sample, Series, Unit, consumed};
use crate::replica::PartitionId;
use crate::request::Operation;
use crate::table::{IndexName, ScalableTarget, ScaledPlace, ScalingPolicy};
use crate::time::Time;
use serde::{Deserialize, Serialize};
use wasm_bindgen::prelude::*;

/// What `db.metrics` asks for. The package has checked the types.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Asked {
    metric: String,
    table: Option<String>,
    index: Option<String>,
    operation: Option<String>,
    partition: Option<u32>,
    region: Option<String>,
    from: f64,
    to: f64,
    minutes: u32,
    /// In millionths of all.
    percentile: u32,
}

/// What `db.metrics.replay()` asks for. The package has checked the numbers.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Tried {
    table: String,
    index: Option<String>,
    is_write: bool,
    from: f64,
    to: f64,
    /// The least capacity; without one it is tried on demand.
    min: Option<u32>,
    max: u32,
    /// In percent. Without it, the capacity stays.
    target: Option<f64>,
}

/// A metric, for those who choose one.
#[derive(Serialize)]
struct Kind {
    metric: &'static str,
    unit: &'static str,
    dimensions: &'static [&'static str],
    statistics: &'static [&'static str],
}

/// Numbers that belong together: [`numbers`] for each minute.
#[derive(Serialize)]
struct Described<'m> {
    metric: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    table: Option<&'m str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    index: Option<&'m str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    operation: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    partition: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    region: Option<&'m str>,
    numbers: Vec<f64>,
}

impl<'m> Described<'m> {
    fn of(series: &'m Series, numbers: impl IntoIterator<Item = f64>) -> Self {
        let (key, names) = (&series.key, series.names.as_ref());
        Described {
            metric: key.metric.name(),
            table: names.map(|names| names.table.as_str()),
            index: names.and_then(|names| Some(names.index.as_ref()?.as_str())),
            operation: key.operation.map(Operation::name),
            partition: key.partition.map(|partition| partition.0),
            region: key.region.as_deref(),
            numbers: numbers.into_iter().collect(),
        }
    }
}

/// When, how many, their sum, the least, the greatest, and the percentile or NaN.
fn numbers(unit: Unit, percentile: u32, at: Time, sample: &Sample) -> [f64; 6] {
    let told = |counted: u64| counted as f64 / f64::from(unit.scale());
    let stat = &sample.stat;
    [
        at.as_ms(),
        stat.count as f64,
        told(stat.sum),
        told(stat.min),
        told(stat.max),
        sample.percentile(percentile).map_or(f64::NAN, told),
    ]
}

#[wasm_bindgen]
impl Engine {
    /// The metrics, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = metricKinds, unchecked_return_type = "unknown")]
    pub fn metric_kinds(&self) -> Result<JsValue, JsValue> {
        let describe = |metric: &Metric| Kind {
            metric: metric.name(),
            unit: metric.unit().name(),
            dimensions: metric.dimensions(),
            statistics: metric.statistics(),
        };
        to_js(&Metric::ALL.iter().map(describe).collect::<Vec<_>>())
    }

    /// What was measured: six numbers for each period, see [`numbers`].
    ///
    /// # Errors
    /// A JS `TypeError` for names that there are not.
    pub fn measured(&self, asked: JsValue) -> Result<Vec<f64>, JsValue> {
        let asked: Asked = serde_wasm_bindgen::from_value(asked)?;
        let metric = Metric::from_name(&asked.metric).ok_or_else(|| type_error("Unknown metric"))?;
        let operation = asked.operation.as_deref();
        let query = Query {
            metric,
            table: asked.table.as_deref(),
            index: asked.index.as_deref(),
            operation: operation
                .map(|name| Operation::named(name).ok_or_else(|| type_error("Unknown operation")))
                .transpose()?,
            partition: asked.partition.map(PartitionId),
            region: asked.region.as_deref(),
        };
        let span = (Time::from_ms(asked.from), Time::from_ms(asked.to));
        let metrics = self.database.region.cluster().metrics();
        let periods = metrics.get(&query, span, u64::from(asked.minutes), self.database.region.date());
        let periods = periods.iter();
        Ok(periods
            .flat_map(|(at, sample)| numbers(metric.unit(), asked.percentile, *at, sample))
            .collect())
    }

    /// What was asked of a table or an index, played again with another capacity. For each minute when it began, the seconds that it has
    /// lasted, the requests, their units, how many would have been throttled, and the capacity or NaN.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn replayed(&self, tried: JsValue) -> Result<Vec<f64>, JsValue> {
        let tried: Tried = serde_wasm_bindgen::from_value(tried)?;
        let (access, events) = if tried.is_write {
            (Access::Write, Metric::WriteThrottleEvents)
        } else {
            (Access::Read, Metric::ReadThrottleEvents)
        };
        let now = self.database.region.date();
        let get = |metric| {
            let query = Query {
                metric,
                table: Some(&tried.table),
                index: tried.index.as_deref(),
                operation: None,
                partition: None,
                region: None,
            };
            let span = (Time::from_ms(tried.from), Time::from_ms(tried.to));
            self.database.region.cluster().metrics().get(&query, span, 1, now)
        };
        let refused = get(events);
        let minutes = get(consumed(access));
        let asked = minutes.iter().map(|(at, sample)| cluster::MinuteDemand {
            at: *at,
            seconds: now
                .micros()
                .saturating_sub(at.micros())
                .div_ceil(1_000_000)
                .clamp(1, 60),
            served: sample.stat.count,
            halves: sample.stat.sum,
            throttled: refused
                .iter()
                .find(|(minute, _)| minute == at)
                .map_or(0, |(_, sample)| sample.stat.sum),
        });
        let asked: Vec<_> = asked.collect();
        let target = tried.min.map(|min| ScalableTarget {
            of: ScaledPlace {
                index: tried.index.as_deref().map(IndexName::new),
                access,
                region: None,
            },
            min: min.into(),
            max: tried.max.into(),
            role: None,
            suspended: Default::default(),
            tags: Vec::new(),
            policy: tried.target.map(|percent| ScalingPolicy {
                name: "tried".into(),
                target: (percent * 1_000.0).round() as u64,
                only_raises: false,
                lower_cooldown: None,
                raise_cooldown: None,
            }),
        });
        let trial = target.as_ref().map_or(Trial::OnDemand, Trial::Provisioned);
        let played = cluster::replay(access, &asked, trial);
        let numbers = asked.iter().zip(played).flat_map(|(asked, played)| {
            [
                asked.at.as_ms(),
                asked.seconds as f64,
                asked.requests() as f64,
                asked.halves() as f64 / 2.0,
                played.throttled as f64,
                played.capacity.map_or(f64::NAN, |capacity| capacity as f64),
            ]
        });
        Ok(numbers.collect())
    }

    /// Everything that was measured from one moment up to another, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = allMeasured, unchecked_return_type = "unknown")]
    pub fn all_measured(&self, from: f64, to: f64) -> Result<JsValue, JsValue> {
        let span = (Time::from_ms(from), Time::from_ms(to));
        let all = self
            .database
            .region
            .cluster()
            .metrics()
            .all(span, self.database.region.date());
        let described = all.iter().map(|(series, minutes)| {
            let unit = series.key.metric.unit();
            let minutes = minutes.iter();
            Described::of(series, minutes.flat_map(|(at, sample)| numbers(unit, 0, *at, sample)))
        });
        to_js(&described.collect::<Vec<_>>())
    }

    /// The same with the sums of everything since the database was opened, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = totalMeasured, unchecked_return_type = "unknown")]
    pub fn total_measured(&self) -> Result<JsValue, JsValue> {
        let totals = self.database.region.cluster().metrics().totals();
        let described = totals.iter().map(|(series, stat)| {
            let unit = series.key.metric.unit();
            Described::of(series, numbers(unit, 0, self.database.region.date(), &(*stat).into()))
        });
        to_js(&described.collect::<Vec<_>>())
    }

    /// The tables of which something is known, and their indexes behind a slash.
    #[wasm_bindgen(js_name = measuredPlaces)]
    pub fn measured_places(&self) -> Vec<String> {
        let name = |names: Names| match names.index {
            Some(index) => format!("{}/{}", names.table.as_str(), index.as_str()),
            None => names.table.as_str().to_owned(),
        };
        let places = self.database.region.cluster().metrics().places();
        places.into_iter().map(name).collect()
    }

    /// The units that were read and written in each share of the hashes: for each minute when it began, the reads, the writes.
    pub fn heat(&self, table: &str, index: Option<String>, minutes: u32) -> Vec<f64> {
        let metrics = self.database.region.cluster().metrics();
        let minutes = metrics.heat(table, index.as_deref(), u64::from(minutes), self.database.region.date());
        let mut numbers = Vec::new();
        for (at, heat) in &minutes {
            numbers.push(at.as_ms());
            for access in [Access::Read, Access::Write] {
                numbers.extend(heat.halves(access).iter().map(|halves| f64::from(*halves) / 2.0));
            }
        }
        numbers
    }
}
