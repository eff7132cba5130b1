//! The metrics: the name, unit, dimensions and statistics of each.

/// In what a metric is told, and in what it is counted: always in whole numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Things.
    Count,
    /// Capacity units, counted in halves.
    Capacity,
    /// Time, counted in microseconds.
    Milliseconds,
    /// Bytes.
    Bytes,
    /// Parts of a quota, counted in thousandths of a percent.
    Percent,
}

impl Unit {
    /// CloudWatch's name.
    pub fn name(self) -> &'static str {
        match self {
            Unit::Count | Unit::Capacity => "Count",
            Unit::Milliseconds => "Milliseconds",
            Unit::Bytes => "Bytes",
            Unit::Percent => "Percent",
        }
    }
    /// How much is counted for one of what is told.
    pub fn scale(self) -> u32 {
        match self {
            Unit::Count | Unit::Bytes => 1,
            Unit::Capacity => 2,
            Unit::Milliseconds | Unit::Percent => 1000,
        }
    }
}

const ACCOUNT: &[&str] = &[];
const TABLE: &[&str] = &["table"];
const INDEX: &[&str] = &["table", "index"];
const OPERATION: &[&str] = &["table", "operation"];
const REGION: &[&str] = &["table", "region"];
const PARTITION: &[&str] = &["table", "index", "partition"];

const ALL: &[&str] = &["Sum", "Average", "Minimum", "Maximum", "SampleCount"];
const TIMES: &[&str] = &[
    "Average",
    "Minimum",
    "Maximum",
    "Sum",
    "SampleCount",
    "p50",
    "p90",
    "p99",
];
const EVENTS: &[&str] = &["Sum", "SampleCount"];
const BOUNDED: &[&str] = &["Sum", "SampleCount", "Minimum", "Maximum"];
const SETTING: &[&str] = &["Average", "Minimum", "Maximum"];
const QUOTA: &[&str] = &["Maximum"];
const SUM: &[&str] = &["Sum"];
const PROGRESS: &[&str] = &["Maximum", "Average", "Minimum", "Sum", "SampleCount"];

macro_rules! metrics {
    ($($name:ident: $unit:ident, $dimensions:ident, $statistics:ident;)*) => {
        /// A metric, by its name in CloudWatch.
        #[allow(missing_docs, reason = "docs/reference/metrics.md says what each means")]
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Metric {
            $($name),*
        }

        impl Metric {
            /// All of them.
            pub const ALL: &'static [Metric] = &[$(Metric::$name),*];

            /// Its name.
            pub fn name(self) -> &'static str {
                match self {
                    $(Metric::$name => stringify!($name)),*
                }
            }
            /// Its unit.
            pub fn unit(self) -> Unit {
                match self {
                    $(Metric::$name => Unit::$unit),*
                }
            }
            /// What it is told apart by.
            pub fn dimensions(self) -> &'static [&'static str] {
                match self {
                    $(Metric::$name => $dimensions),*
                }
            }
            /// The statistics that mean something, the one first that is asked for most.
            pub fn statistics(self) -> &'static [&'static str] {
                match self {
                    $(Metric::$name => $statistics),*
                }
            }
        }
    };
}

metrics! {
    ConsumedReadCapacityUnits: Capacity, PARTITION, ALL;
    ConsumedWriteCapacityUnits: Capacity, PARTITION, ALL;
    ProvisionedReadCapacityUnits: Count, INDEX, SETTING;
    ProvisionedWriteCapacityUnits: Count, INDEX, SETTING;
    OnDemandMaxReadRequestUnits: Count, INDEX, SETTING;
    OnDemandMaxWriteRequestUnits: Count, INDEX, SETTING;
    SuccessfulRequestLatency: Milliseconds, OPERATION, TIMES;
    ReturnedItemCount: Count, OPERATION, ALL;
    ReturnedBytes: Bytes, OPERATION, ALL;
    ReturnedRecordsCount: Count, OPERATION, ALL;
    ConditionalCheckFailedRequests: Count, TABLE, ALL;
    TransactionConflict: Count, TABLE, ALL;
    UserErrors: Count, ACCOUNT, EVENTS;
    SystemErrors: Count, OPERATION, EVENTS;
    FaultInjectionServiceInducedErrors: Count, OPERATION, EVENTS;
    ThrottledRequests: Count, OPERATION, EVENTS;
    ReadThrottleEvents: Count, PARTITION, EVENTS;
    WriteThrottleEvents: Count, PARTITION, EVENTS;
    ReadProvisionedThroughputThrottleEvents: Count, INDEX, BOUNDED;
    WriteProvisionedThroughputThrottleEvents: Count, INDEX, BOUNDED;
    ReadKeyRangeThroughputThrottleEvents: Count, INDEX, BOUNDED;
    WriteKeyRangeThroughputThrottleEvents: Count, INDEX, BOUNDED;
    ReadMaxOnDemandThroughputThrottleEvents: Count, INDEX, BOUNDED;
    WriteMaxOnDemandThroughputThrottleEvents: Count, INDEX, BOUNDED;
    ReadAccountLimitThrottleEvents: Count, INDEX, BOUNDED;
    WriteAccountLimitThrottleEvents: Count, INDEX, BOUNDED;
    TimeToLiveDeletedItemCount: Count, TABLE, SUM;
    ReplicationLatency: Milliseconds, REGION, TIMES;
    OnlineIndexPercentageProgress: Count, INDEX, PROGRESS;
    OnlineIndexConsumedWriteCapacity: Count, INDEX, ALL;
    OnlineIndexThrottleEvents: Count, INDEX, ALL;
    VectorSearchRequestBytes: Bytes, INDEX, ALL;
    VectorWriteRequestBytes: Bytes, INDEX, ALL;
    AccountMaxReads: Count, ACCOUNT, QUOTA;
    AccountMaxWrites: Count, ACCOUNT, QUOTA;
    AccountMaxTableLevelReads: Count, ACCOUNT, QUOTA;
    AccountMaxTableLevelWrites: Count, ACCOUNT, QUOTA;
    AccountProvisionedReadCapacityUtilization: Percent, ACCOUNT, SETTING;
    AccountProvisionedWriteCapacityUtilization: Percent, ACCOUNT, SETTING;
    MaxProvisionedTableReadCapacityUtilization: Percent, ACCOUNT, SETTING;
    MaxProvisionedTableWriteCapacityUtilization: Percent, ACCOUNT, SETTING;
    AccountProvisionedReadCapacityUnits: Count, ACCOUNT, SETTING;
    AccountProvisionedWriteCapacityUnits: Count, ACCOUNT, SETTING;
    TableCount: Count, ACCOUNT, SETTING;
    StaleReads: Count, PARTITION, EVENTS;
    ReplicationLag: Milliseconds, PARTITION, TIMES;
}

impl Metric {
    /// The metric of that name.
    pub fn from_name(name: &str) -> Option<Metric> {
        Metric::ALL.iter().copied().find(|metric| metric.name() == name)
    }
}
