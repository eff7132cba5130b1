//! The whole-database simulator: real requests against a [`crate::region::Region`] with its journal, checked against a plain model.
//!
//! A seed decides the options, the requests, the faults and the crashes. Each step has its own random numbers, so a failing run can be
//! shrunk by leaving steps out. docs/internals/testing.md describes the simulator.

mod audit;
mod call_order;
pub(super) mod client;
mod contents;
mod control;
mod data;
pub(super) mod dice;
mod forks;
mod instances;
pub(super) mod item;
mod model;
pub(super) mod node;
mod outage;
mod quota;
mod regions;
mod register;
pub(super) mod report;
mod run;
mod salvage;
mod single_table;
pub(super) mod storage;
pub(super) mod streams;
mod subscriptions;
mod timeline;
mod variation;

pub use call_order::run_call_order;
pub use instances::run_instances;
pub use quota::{run_backups, run_damage, run_joint, run_quota, run_rounds, run_visits};
pub use regions::run_regions;
pub use report::{Coverage, Finding, Scenario, Steps};
pub use run::run;
