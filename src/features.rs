//! The Cargo features. The module of `snowglobe` has all of them, and that of `snowglobe/core` none.
//!
//! Types are the same in both. A missing feature is rejected where it would enter: by a request (`request::availability`), by stored data
//! (`store`), or by an option (the package). The code behind those checks starts with a constant condition, so the compiler removes it.

use std::fmt;

/// A part of the engine that a build may leave out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// Resource policies and signature verification.
    Access,
    /// On-demand backups and PITR.
    Backups,
    /// Global tables.
    GlobalTables,
    /// Kinesis destinations.
    Kinesis,
    /// CloudWatch metrics, Contributor Insights and auto scaling.
    Metrics,
    /// PartiQL statements.
    PartiQl,
    /// Fault injection, the simulated network, throttling and transient states; with them, elections and repair.
    Simulation,
    /// One database over many shards.
    Spread,
    /// Exports, imports and bulk operations.
    Transfers,
    /// Vector indexes.
    Vectors,
}

/// The error for a feature that this build lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissingFeature(pub Feature);

impl Feature {
    /// Whether this build has it.
    #[inline(always)]
    pub const fn is_built(self) -> bool {
        match self {
            Feature::Access => cfg!(feature = "access"),
            Feature::Backups => cfg!(feature = "backups"),
            Feature::GlobalTables => cfg!(feature = "global-tables"),
            Feature::Kinesis => cfg!(feature = "kinesis"),
            Feature::Metrics => cfg!(feature = "metrics"),
            Feature::PartiQl => cfg!(feature = "partiql"),
            Feature::Simulation => cfg!(feature = "simulation"),
            Feature::Spread => cfg!(feature = "spread"),
            Feature::Transfers => cfg!(feature = "transfers"),
            Feature::Vectors => cfg!(feature = "vectors"),
        }
    }

    /// Checks input that needs the feature.
    ///
    /// # Errors
    /// If this build lacks it.
    #[inline(always)]
    pub fn require(self) -> Result<(), MissingFeature> {
        if self.is_built() {
            Ok(())
        } else {
            Err(MissingFeature(self))
        }
    }

    /// Starts code that only input which has passed [`Feature::require`] can reach.
    #[inline(always)]
    pub fn assert_built(self) {
        if !self.is_built() {
            reached(self);
        }
    }
}

#[cold]
#[inline(never)]
fn reached(feature: Feature) -> ! {
    unreachable!("{}", MissingFeature(feature));
}

impl fmt::Display for MissingFeature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self.0 {
            Feature::Access => "resource policies",
            Feature::Backups => "backups or point-in-time recovery",
            Feature::GlobalTables => "global tables",
            Feature::Kinesis => "Kinesis destinations",
            Feature::Metrics => "metrics, Contributor Insights or auto scaling",
            Feature::PartiQl => "PartiQL",
            Feature::Simulation => "cluster simulation",
            Feature::Spread => "spread databases",
            Feature::Transfers => "exports, imports or bulk operations",
            Feature::Vectors => "vector indexes",
        };
        write!(
            f,
            "snowglobe/core does not include {name}: import from 'snowglobe' instead"
        )
    }
}
