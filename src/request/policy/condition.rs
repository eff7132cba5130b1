//! Conditions of policy statements: all of IAM's operators, with `ForAllValues:`, `ForAnyValue:` and `IfExists`.
//!
//! As on AWS, an absent key fails an operator, and satisfies one that negates or that ends in `IfExists`.

use super::context::equal_ignoring_case;
use super::operand::{IpRange, compare_dates, compare_numbers};
use super::pattern::Pattern;
use super::{Access, Effect};
use crate::request::wire::decode_base64;
use std::cmp::Ordering;

/// A test of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// What is tested.
    pub operator: Operator,
    /// The key, such as `dynamodb:LeadingKeys`.
    pub key: String,
    /// What it is tested against.
    pub values: Vec<String>,
}

/// An operator with its prefix and suffix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operator {
    /// Which of a key's values count.
    pub quantifier: Quantifier,
    /// The test.
    pub test: Test,
    /// True with `IfExists` behind it.
    pub if_exists: bool,
}

/// Which of a key's several values must pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantifier {
    /// The key has one.
    One,
    /// All of them; none is fine.
    All,
    /// At least one.
    Any,
}

macro_rules! tests {
    ($($name:ident),* $(,)?) => {
        /// What an operator asks, named as in the policy language.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[allow(missing_docs, reason = "named as in the policy language")]
        pub enum Test {
            $($name),*
        }

        impl Test {
            const ALL: &'static [Test] = &[$(Test::$name),*];

            fn name(self) -> &'static str {
                match self {
                    $(Test::$name => stringify!($name)),*
                }
            }
        }
    };
}

tests! {
    StringEquals,
    StringNotEquals,
    StringEqualsIgnoreCase,
    StringNotEqualsIgnoreCase,
    StringLike,
    StringNotLike,
    ArnEquals,
    ArnNotEquals,
    ArnLike,
    ArnNotLike,
    Bool,
    Null,
    NumericEquals,
    NumericNotEquals,
    NumericLessThan,
    NumericLessThanEquals,
    NumericGreaterThan,
    NumericGreaterThanEquals,
    DateEquals,
    DateNotEquals,
    DateLessThan,
    DateLessThanEquals,
    DateGreaterThan,
    DateGreaterThanEquals,
    BinaryEquals,
    IpAddress,
    NotIpAddress,
}

impl Operator {
    /// The operator of a name; operators are named without regard to case.
    pub fn parse(name: &str) -> Option<Operator> {
        let (quantifier, rest) = match name.split_once(':') {
            None => (Quantifier::One, name),
            Some((prefix, rest)) if prefix.eq_ignore_ascii_case("ForAllValues") => (Quantifier::All, rest),
            Some((prefix, rest)) if prefix.eq_ignore_ascii_case("ForAnyValue") => (Quantifier::Any, rest),
            Some(_) => return None,
        };
        const SUFFIX: &str = "IfExists";
        let stem = rest
            .len()
            .checked_sub(SUFFIX.len())
            .and_then(|at| rest.split_at_checked(at));
        let (rest, if_exists) = match stem {
            Some((stem, suffix)) if suffix.eq_ignore_ascii_case(SUFFIX) => (stem, true),
            Some(_) | None => (rest, false),
        };
        let test = Test::ALL.iter().find(|test| test.name().eq_ignore_ascii_case(rest))?;
        Some(Operator {
            quantifier,
            test: *test,
            if_exists,
        })
    }

    /// The operator's name.
    pub fn name(self) -> String {
        let prefix = match self.quantifier {
            Quantifier::One => "",
            Quantifier::All => "ForAllValues:",
            Quantifier::Any => "ForAnyValue:",
        };
        let suffix = if self.if_exists { "IfExists" } else { "" };
        format!("{prefix}{}{suffix}", self.test.name())
    }
}

/// How an operator compares a value of the request with one of the policy.
#[derive(Clone, Copy)]
enum Comparison {
    String,
    StringIgnoringCase,
    Wildcard,
    Arn,
    Bool,
    Presence,
    Number(fn(Ordering) -> bool),
    Date(fn(Ordering) -> bool),
    Binary,
    IpRange,
}

impl Test {
    /// The comparison, and whether the operator negates it.
    fn meaning(self) -> (Comparison, bool) {
        match self {
            Test::StringEquals => (Comparison::String, false),
            Test::StringNotEquals => (Comparison::String, true),
            Test::StringEqualsIgnoreCase => (Comparison::StringIgnoringCase, false),
            Test::StringNotEqualsIgnoreCase => (Comparison::StringIgnoringCase, true),
            Test::StringLike => (Comparison::Wildcard, false),
            Test::StringNotLike => (Comparison::Wildcard, true),
            Test::ArnEquals | Test::ArnLike => (Comparison::Arn, false),
            Test::ArnNotEquals | Test::ArnNotLike => (Comparison::Arn, true),
            Test::Bool => (Comparison::Bool, false),
            Test::Null => (Comparison::Presence, false),
            Test::NumericEquals => (Comparison::Number(Ordering::is_eq), false),
            Test::NumericNotEquals => (Comparison::Number(Ordering::is_eq), true),
            Test::NumericLessThan => (Comparison::Number(Ordering::is_lt), false),
            Test::NumericLessThanEquals => (Comparison::Number(Ordering::is_le), false),
            Test::NumericGreaterThan => (Comparison::Number(Ordering::is_gt), false),
            Test::NumericGreaterThanEquals => (Comparison::Number(Ordering::is_ge), false),
            Test::DateEquals => (Comparison::Date(Ordering::is_eq), false),
            Test::DateNotEquals => (Comparison::Date(Ordering::is_eq), true),
            Test::DateLessThan => (Comparison::Date(Ordering::is_lt), false),
            Test::DateLessThanEquals => (Comparison::Date(Ordering::is_le), false),
            Test::DateGreaterThan => (Comparison::Date(Ordering::is_gt), false),
            Test::DateGreaterThanEquals => (Comparison::Date(Ordering::is_ge), false),
            Test::BinaryEquals => (Comparison::Binary, false),
            Test::IpAddress => (Comparison::IpRange, false),
            Test::NotIpAddress => (Comparison::IpRange, true),
        }
    }

    /// True for operators in whose values policy variables are replaced.
    pub(super) fn takes_variables(self) -> bool {
        match self.meaning().0 {
            Comparison::String
            | Comparison::StringIgnoringCase
            | Comparison::Wildcard
            | Comparison::Arn
            | Comparison::Bool => true,
            Comparison::Presence
            | Comparison::Number(_)
            | Comparison::Date(_)
            | Comparison::Binary
            | Comparison::IpRange => false,
        }
    }

    /// True if a value of the policy has the operator's type.
    pub(super) fn accepts(self, value: &str) -> bool {
        match self.meaning().0 {
            Comparison::String | Comparison::StringIgnoringCase | Comparison::Wildcard | Comparison::Arn => true,
            Comparison::Bool | Comparison::Presence => {
                ["true", "false"].iter().any(|word| word.eq_ignore_ascii_case(value))
            }
            Comparison::Number(_) => compare_numbers(value, value).is_some(),
            Comparison::Date(_) => compare_dates(value, value).is_some(),
            Comparison::Binary => decode_base64(value).is_some(),
            Comparison::IpRange => IpRange::parse(value).is_some(),
        }
    }
}

impl Comparison {
    fn matches(self, value: &str, wanted: &Pattern) -> bool {
        match self {
            Comparison::String => value == wanted.text(),
            Comparison::StringIgnoringCase | Comparison::Bool | Comparison::Presence => {
                equal_ignoring_case(value, &wanted.text())
            }
            Comparison::Wildcard => wanted.matches(value),
            Comparison::Arn => wanted.matches_arn(value),
            Comparison::Number(holds) => compare_numbers(value, &wanted.text()).is_some_and(holds),
            Comparison::Date(holds) => compare_dates(value, &wanted.text()).is_some_and(holds),
            Comparison::Binary => {
                decode_base64(value).is_some_and(|bytes| Some(bytes) == decode_base64(&wanted.text()))
            }
            Comparison::IpRange => IpRange::parse(&wanted.text()).is_some_and(|range| range.contains(value)),
        }
    }
}

impl Condition {
    /// True if the condition holds in a statement of this effect. `variables` has the values of policy variables, if the policy has any.
    pub(super) fn holds(&self, access: &Access<'_>, variables: Option<&Access<'_>>, effect: Effect) -> bool {
        let Operator {
            quantifier,
            test,
            if_exists,
        } = self.operator;
        let (comparison, is_negated) = test.meaning();
        let variables = variables.filter(|_| test.takes_variables());
        let wanted = self
            .values
            .iter()
            .filter_map(|value| Pattern::resolve(value, variables));
        let wanted: Vec<Pattern> = wanted.collect();
        let passes = |value: &String| wanted.iter().any(|wanted| comparison.matches(value, wanted)) != is_negated;
        let found = access.values(&self.key);
        if test == Test::Null {
            return passes(&found.is_empty().to_string());
        }
        if found.is_empty() {
            return match quantifier {
                Quantifier::All => true,
                Quantifier::Any => if_exists,
                Quantifier::One => if_exists || is_negated,
            };
        }
        // AWS requires a set operator for a key with several values. Without one, the reading that grants less is taken.
        match (quantifier, effect) {
            (Quantifier::Any, _) | (Quantifier::One, Effect::Deny) => found.iter().any(passes),
            (Quantifier::All, _) | (Quantifier::One, Effect::Allow) => found.iter().all(passes),
        }
    }
}
