//! The request context: the facts about a request that condition keys and policy variables refer to.
//!
//! [`KEYS`] is the one list of supported keys. Evaluation and the warnings about unsupported keys both read it.

use super::Principal;
use crate::table::{Origin, Second, Tag};

/// When and from where a request was received.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Environment {
    /// By the database's clock, in epoch milliseconds.
    pub time_ms: u64,
    /// The client's IP address, if the host knows it.
    pub source_ip: Option<String>,
    /// The `User-Agent` header.
    pub user_agent: Option<String>,
    /// The `Referer` header.
    pub referer: Option<String>,
}

/// The facts that come from the parameters of one action.
#[derive(Clone, Debug, Default)]
pub struct Parameters {
    /// The partition keys that it names, each with one value for each of its attributes.
    pub partition_keys: Vec<Vec<String>>,
    /// The top-level attributes that it names.
    pub attributes: Vec<String>,
    /// The effective `Select` of a read.
    pub select: Option<String>,
    /// The effective `ReturnValues` of a write.
    pub return_values: Option<String>,
    /// The effective `ReturnConsumedCapacity` of a read or write.
    pub return_consumed_capacity: Option<String>,
    /// The transaction that it is a part of.
    pub enclosing_operation: Option<&'static str>,
    /// Whether a PartiQL `SELECT` is a scan.
    pub full_table_scan: Option<bool>,
    /// The tags that it sets.
    pub tags: Vec<Tag>,
    /// The keys of the tags that it sets or removes.
    pub tag_keys: Vec<String>,
}

/// One action of a request on one resource.
#[derive(Clone, Copy, Debug)]
pub struct Access<'a> {
    /// The caller.
    pub principal: &'a Principal,
    /// Such as `dynamodb:GetItem`.
    pub action: &'a str,
    /// The ARN of a table, an index, a stream or a backup.
    pub resource: &'a str,
    /// The tags of the resource.
    pub resource_tags: &'a [Tag],
    /// The region and account of the resource.
    pub origin: &'a Origin,
    /// When and from where the request was received.
    pub environment: &'a Environment,
    /// The action's parameters.
    pub parameters: &'a Parameters,
}

/// Returns the values of a key; none if it is absent. The second argument is the tag key in `aws:ResourceTag/stage`.
type Lookup = fn(&Access<'_>, &str) -> Vec<String>;

/// Known only where the host passes it on.
pub(super) const SOURCE_IP: &str = "aws:SourceIp";
/// Known only for root users.
pub(super) const USER_ID: &str = "aws:userid";

/// The supported keys. A name that ends in a slash is followed by a tag key.
const KEYS: &[(&str, Lookup)] = &[
    ("dynamodb:LeadingKeys", |access, _| access.key_values(0)),
    ("dynamodb:FirstPartitionKeyValues", |access, _| access.key_values(0)),
    ("dynamodb:SecondPartitionKeyValues", |access, _| access.key_values(1)),
    ("dynamodb:ThirdPartitionKeyValues", |access, _| access.key_values(2)),
    ("dynamodb:FourthPartitionKeyValues", |access, _| access.key_values(3)),
    ("dynamodb:Attributes", |access, _| access.parameters.attributes.clone()),
    ("dynamodb:Select", |access, _| {
        optional(access.parameters.select.as_deref())
    }),
    ("dynamodb:ReturnValues", |access, _| {
        optional(access.parameters.return_values.as_deref())
    }),
    ("dynamodb:ReturnConsumedCapacity", |access, _| {
        optional(access.parameters.return_consumed_capacity.as_deref())
    }),
    ("dynamodb:EnclosingOperation", |access, _| {
        optional(access.parameters.enclosing_operation)
    }),
    ("dynamodb:FullTableScan", |access, _| {
        access.parameters.full_table_scan.iter().map(bool::to_string).collect()
    }),
    ("aws:PrincipalArn", |access, _| vec![access.principal.principal_arn()]),
    ("aws:PrincipalAccount", |access, _| single(access.principal.account())),
    ("aws:PrincipalType", |access, _| single(access.principal.kind())),
    ("aws:username", |access, _| optional(access.principal.user_name())),
    (USER_ID, |access, _| single(access.principal.user_id())),
    ("aws:PrincipalIsAWSService", |_, _| single("false")),
    ("aws:ViaAWSService", |_, _| single("false")),
    ("aws:ResourceAccount", |access, _| single(&access.origin.account)),
    ("aws:ResourceTag/", |access, key| tag_values(access.resource_tags, key)),
    ("aws:RequestTag/", |access, key| {
        tag_values(&access.parameters.tags, key)
    }),
    ("aws:TagKeys", |access, _| access.parameters.tag_keys.clone()),
    ("aws:RequestedRegion", |access, _| single(&access.origin.region)),
    ("aws:CurrentTime", |access, _| {
        vec![Second(access.environment.time_ms / 1000).to_string()]
    }),
    ("aws:EpochTime", |access, _| {
        vec![(access.environment.time_ms / 1000).to_string()]
    }),
    (SOURCE_IP, |access, _| optional(access.environment.source_ip.as_deref())),
    ("aws:UserAgent", |access, _| {
        optional(access.environment.user_agent.as_deref())
    }),
    ("aws:Referer", |access, _| {
        optional(access.environment.referer.as_deref())
    }),
    // The database stands in for AWS's HTTPS endpoint: the usual statement that denies plain HTTP must not deny everything.
    ("aws:SecureTransport", |_, _| single("true")),
];

impl Access<'_> {
    /// The values of a condition key; none if it is absent or unsupported.
    pub(super) fn values(&self, key: &str) -> Vec<String> {
        find(key).map_or_else(Vec::new, |(lookup, tag_key)| lookup(self, tag_key))
    }

    fn key_values(&self, position: usize) -> Vec<String> {
        let keys = self.parameters.partition_keys.iter();
        keys.filter_map(|key| key.get(position).cloned()).collect()
    }
}

/// True for a key that is evaluated.
pub(super) fn is_supported(key: &str) -> bool {
    find(key).is_some()
}

/// Key names are case-insensitive.
fn find(key: &str) -> Option<(Lookup, &str)> {
    let (name, tag_key) = key.split_at(key.find('/').map_or(key.len(), |slash| slash + 1));
    let (_, lookup) = KEYS.iter().find(|(known, _)| known.eq_ignore_ascii_case(name))?;
    Some((*lookup, tag_key))
}

/// A tag key is a part of the condition key's name, so it is case-insensitive too.
fn tag_values(tags: &[Tag], key: &str) -> Vec<String> {
    let named = tags.iter().filter(|tag| equal_ignoring_case(&tag.key, key));
    named.map(|tag| tag.value.to_string()).collect()
}

pub(super) fn equal_ignoring_case(a: &str, b: &str) -> bool {
    let lower_case = char::to_lowercase;
    a.chars().flat_map(lower_case).eq(b.chars().flat_map(lower_case))
}

fn single(value: &str) -> Vec<String> {
    vec![value.to_owned()]
}

fn optional(value: Option<&str>) -> Vec<String> {
    value.map_or_else(Vec::new, single)
}
