//! The whole-database simulator: real requests against a [`crate::region::Region`] with its journal, checked against a plain model.
//!
//! A seed decides the options, the requests, the faults and the crashes. Each step has its own random numbers, so a failing run can be
//! shrunk by leaving steps out. docs/internals/simulator.md lists the steps and the checks.

mod audit;
mod client;
mod control;
mod data;
mod dice;
mod item;
mod model;
mod node;
mod outage;
mod regions;
mod register;
mod report;
mod run;
mod storage;
mod streams;
mod subscriptions;
mod timeline;

pub use regions::run_regions;
pub use report::{Coverage, Finding, Scenario, Steps};
pub use run::run;
