//! Finds the parts of a valid policy that cannot work here as they do on AWS, so that no condition fails open unnoticed.

use super::Policy;
use super::context::{SOURCE_IP, USER_ID, is_supported};
use super::pattern::Variable;
use crate::request::Operation;
use crate::request::named::{member, table_named};

/// The warnings about the policy that a request attaches, as lines for a log.
pub fn warnings(operation: Operation, tree: &[u8], knows_source_ip: bool) -> Vec<String> {
    let name = match operation {
        Operation::CreateTable => "ResourcePolicy",
        _ => "Policy",
    };
    let Some(policy) = member(tree, name).and_then(|text| Policy::read(text).ok()) else {
        return Vec::new();
    };
    let table = table_named(tree).unwrap_or_default();
    let line = |warning| format!("resource policy of {table}: {warning}").replace(char::is_control, " ");
    policy.warnings(knows_source_ip).into_iter().map(line).collect()
}

impl Policy {
    /// One message for each such part. `knows_source_ip` is false if the host does not pass on the addresses of clients.
    pub fn warnings(&self, knows_source_ip: bool) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut keys = Vec::new();
        for statement in &self.statements {
            let mut strings: Vec<&String> = statement.resources.patterns.iter().collect();
            for condition in &statement.conditions {
                keys.push(condition.key.as_str());
                let test = condition.operator.test;
                for value in &condition.values {
                    if test.takes_variables() && value.contains("${") {
                        strings.push(value);
                    } else if !test.accepts(value) {
                        let operator = condition.operator.name();
                        warnings.push(format!(
                            "\"{value}\" is not a valid value for {operator}, and matches nothing"
                        ));
                    }
                }
            }
            for variable in strings.into_iter().flat_map(|text| Variable::all(text)) {
                if !self.has_variables() {
                    let key = variable.key;
                    warnings.push(format!(
                        "${{{key}}} is not replaced: policy variables require \"Version\": \"2012-10-17\""
                    ));
                } else if !variable.is_escape() {
                    keys.push(variable.key);
                }
            }
        }
        warnings.extend(keys.into_iter().filter_map(|key| key_warning(key, knows_source_ip)));
        let mut distinct = Vec::new();
        for warning in warnings {
            if !distinct.contains(&warning) {
                distinct.push(warning);
            }
        }
        distinct
    }
}

fn key_warning(key: &str, knows_source_ip: bool) -> Option<String> {
    let problem = if !is_supported(key) {
        "cannot be known here, and is absent from every request"
    } else if key.eq_ignore_ascii_case(SOURCE_IP) && !knows_source_ip {
        "is known only for requests to `snowglobe serve`, and is absent from all others"
    } else if key.eq_ignore_ascii_case(USER_ID) {
        "cannot be known here for IAM users and roles: their ARN is used instead"
    } else {
        return None;
    };
    Some(format!("the condition key {key} {problem}"))
}
