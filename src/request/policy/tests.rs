//! Policies: what is read, what is written back, and what they decide.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use super::*;
use crate::error::annotation::PolicyFault;
use crate::table::{Origin, Tag};

const TABLE: &str = "arn:aws:dynamodb:us-east-1:123456789012:table/films";

fn read(statement: &str) -> Policy {
    Policy::read(&format!(r#"{{"Version":"2012-10-17","Statement":{statement}}}"#)).unwrap()
}

fn statement(effect: &str, principal: &str, action: &str, rest: &str) -> String {
    format!(r#"{{"Effect":"{effect}","Principal":{principal},"Action":{action},"Resource":"{TABLE}*"{rest}}}"#)
}

#[test]
fn the_canonical_form_has_one_order_no_blanks_and_no_lists_of_one() {
    let sent = r#"{ "Statement" : [ { "Resource": ["*"], "Action": ["dynamodb:GetItem", "dynamodb:Query"],
        "Principal": {"AWS": ["123456789012", "arn:aws:iam::123456789012:root"]}, "Effect": "allow", "Sid": "a\"b",
        "Condition": {"stringequals": {"dynamodb:Select": ["COUNT"]}, "Bool": {"aws:SecureTransport": true}} } ],
        "Version": "2012-10-17" }"#;
    let canonical = Policy::read(sent).unwrap().to_canonical();
    assert_eq!(
        canonical,
        r#"{"Version":"2012-10-17","Statement":[{"Sid":"a\"b","Effect":"Allow","Principal":{"AWS":"arn:aws:iam::123456789012:root"},"Action":["dynamodb:GetItem","dynamodb:Query"],"Resource":"*","Condition":{"StringEquals":{"dynamodb:Select":"COUNT"},"Bool":{"aws:SecureTransport":"true"}}}]}"#
    );
    assert_eq!(Policy::read(&canonical).unwrap().to_canonical(), canonical);
}

#[test]
fn what_is_no_policy_is_refused() {
    let fault = |text: &str| Policy::read(text).unwrap_err();
    let missing = |element| PolicyFault::Missing { element };
    for text in ["", "{not json", "[]", "{}x", r#"{"Statement":[]"#] {
        assert_eq!(fault(text), PolicyFault::Json, "{text}");
    }
    assert!(matches!(fault("{}"), PolicyFault::Syntax { .. }));
    assert_eq!(fault("null"), PolicyFault::Null);
    assert_eq!(fault(r#"{"Statement":[]}"#), PolicyFault::NoStatements);
    let without = |element: &str| {
        let members = [
            ("Effect", r#""Deny""#),
            ("Principal", r#""*""#),
            ("Action", r#""*""#),
            ("Resource", r#""*""#),
        ];
        let kept: Vec<String> = members
            .iter()
            .filter(|(name, _)| *name != element)
            .map(|(name, value)| format!(r#""{name}":{value}"#))
            .collect();
        fault(&format!(r#"{{"Statement":{{{}}}}}"#, kept.join(",")))
    };
    for element in ["Effect", "Principal", "Action", "Resource"] {
        assert_eq!(without(element), missing(element));
    }
    let twice = statement("Deny", r#""*""#, r#""*""#, r#","Sid":"same""#);
    assert_eq!(
        fault(&format!(r#"{{"Statement":[{twice},{twice}]}}"#)),
        PolicyFault::SidTwice
    );
    for (principal, rest) in [
        (r#""123456789012""#, ""),
        (r#"{"Robots":"*"}"#, ""),
        (r#"{"AWS":"alice"}"#, ""),
        (r#""*""#, r#","Condition":{"StringResembles":{"aws:username":"a"}}"#),
        (r#""*""#, r#","Mood":"good""#),
    ] {
        let text = format!(r#"{{"Statement":{}}}"#, statement("Deny", principal, r#""*""#, rest));
        assert!(matches!(fault(&text), PolicyFault::Syntax { .. }), "{text}");
    }
}

#[test]
fn actions_must_be_the_subjects_own() {
    let with = |actions: &str| read(&statement("Allow", r#"{"AWS":"123456789012"}"#, actions, ""));
    for action in [
        "dynamodb:*",
        "*",
        "dynamodb:getitem",
        "dynamodb:Batch*",
        "dynamodb:PartiQLSelect",
        "dynamodb:ListTagsOfResource",
    ] {
        assert_eq!(
            with(&format!(r#""{action}""#)).check_actions(Subject::Table),
            Ok(()),
            "{action}"
        );
    }
    let names = vec!["dynamodb:GetRecords".to_owned(), "s3:GetObject".to_owned()];
    assert_eq!(
        with(r#"["dynamodb:GetRecords","dynamodb:GetItem","s3:GetObject"]"#).check_actions(Subject::Table),
        Err(PolicyFault::Actions { names })
    );
    assert_eq!(with(r#""dynamodb:GetRecords""#).check_actions(Subject::Stream), Ok(()));
    for action in ["dynamodb:ListStreams", "dynamodb:GetItem"] {
        assert!(
            with(&format!(r#""{action}""#)).check_actions(Subject::Stream).is_err(),
            "{action}"
        );
    }
}

/// Decides a request from 192.0.2.7 at 2030-01-01T00:00:00Z on a table with the tag `Stage=live`. `keys` are its partition keys.
fn decide(policy: &Policy, who: &str, action: &str, keys: &[&str]) -> Decision {
    policy.decide(&Access {
        principal: &Principal { arn: who.to_owned() },
        action,
        resource: TABLE,
        resource_tags: &[Tag {
            key: "Stage".into(),
            value: "live".into(),
        }],
        origin: &Origin::new("us-east-1", "123456789012"),
        environment: &Environment {
            time_ms: 1_893_456_000_000,
            source_ip: Some("::ffff:192.0.2.7".to_owned()),
            ..Environment::default()
        },
        parameters: &Parameters {
            partition_keys: keys.iter().map(|key| vec![(*key).to_owned()]).collect(),
            ..Parameters::default()
        },
    })
}

/// A policy with one statement for everybody, under one condition.
fn conditional(effect: &str, operator: &str, key: &str, value: &str) -> Policy {
    let rest = format!(r#","Condition":{{"{operator}":{{"{key}":"{value}"}}}}"#);
    read(&statement(effect, r#""*""#, r#""*""#, &rest))
}

const ALICE: &str = "arn:aws:iam::123456789012:user/staff/alice";
const BOB: &str = "arn:aws:iam::111122223333:user/bob";

#[test]
fn a_deny_wins_and_silence_is_neither() {
    let allow = statement("Allow", r#"{"AWS":"123456789012"}"#, r#""dynamodb:Get*""#, "");
    let deny = statement("Deny", &format!(r#"{{"AWS":"{ALICE}"}}"#), r#""dynamodb:GetItem""#, "");
    let policy = read(&format!("[{allow},{deny}]"));
    assert_eq!(decide(&policy, ALICE, "dynamodb:GetItem", &[]), Decision::Deny);
    assert_eq!(
        decide(&policy, ALICE, "dynamodb:GetResourcePolicy", &[]),
        Decision::Allow
    );
    assert_eq!(decide(&policy, ALICE, "dynamodb:PutItem", &[]), Decision::Nothing);
    assert_eq!(decide(&policy, BOB, "dynamodb:GetItem", &[]), Decision::Nothing);
}

#[test]
fn everything_but_what_is_named() {
    let statement = format!(
        r#"{{"Effect":"Deny","NotPrincipal":{{"AWS":"{ALICE}"}},"NotAction":"dynamodb:GetItem","NotResource":"arn:other"}}"#
    );
    let policy = read(&statement);
    assert_eq!(decide(&policy, BOB, "dynamodb:PutItem", &[]), Decision::Deny);
    assert_eq!(decide(&policy, BOB, "dynamodb:GetItem", &[]), Decision::Nothing);
    assert_eq!(decide(&policy, ALICE, "dynamodb:PutItem", &[]), Decision::Nothing);
}

#[test]
fn conditions_look_at_the_keys_of_the_request() {
    let keys = ["a", "b"];
    let holds = |condition: &str, keys: &[&str]| {
        let rest = format!(r#","Condition":{{{condition}}}"#);
        let policy = read(&statement("Deny", r#""*""#, r#""*""#, &rest));
        decide(&policy, ALICE, "dynamodb:GetItem", keys) == Decision::Deny
    };
    for (condition, with, without) in [
        (
            r#""ForAllValues:StringEquals":{"dynamodb:LeadingKeys":["a","b","c"]}"#,
            true,
            true,
        ),
        (
            r#""ForAllValues:StringEquals":{"dynamodb:LeadingKeys":["a"]}"#,
            false,
            true,
        ),
        (r#""ForAnyValue:StringLike":{"dynamodb:LeadingKeys":"b*"}"#, true, false),
        (
            r#""ForAnyValue:StringEquals":{"dynamodb:LeadingKeys":"z"}"#,
            false,
            false,
        ),
        (r#""StringNotEquals":{"dynamodb:LeadingKeys":"z"}"#, true, true),
        (r#""StringEquals":{"dynamodb:LeadingKeys":"z"}"#, false, false),
        (r#""StringEqualsIfExists":{"dynamodb:LeadingKeys":"z"}"#, false, true),
        (r#""Null":{"dynamodb:LeadingKeys":"true"}"#, false, true),
        (r#""Null":{"dynamodb:LeadingKeys":"false"}"#, true, false),
        (r#""StringEquals":{"aws:username":"alice"}"#, true, true),
        (
            r#""ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/staff/*"}"#,
            true,
            true,
        ),
        (r#""Bool":{"aws:SecureTransport":"false"}"#, false, false),
        (r#""NumericLessThan":{"aws:MultiFactorAuthAge":"300"}"#, false, false),
        (
            r#""StringEquals":{"aws:username":"alice","aws:PrincipalAccount":"1"}"#,
            false,
            false,
        ),
    ] {
        assert_eq!(holds(condition, &keys), with, "{condition}");
        assert_eq!(holds(condition, &[]), without, "{condition} without keys");
    }
}

#[test]
fn wildcards_stand_for_any_characters() {
    for (pattern, text, like) in [
        ("*", "", true),
        ("a*c", "abbc", true),
        ("a*c", "abbd", false),
        ("a?c", "abc", true),
        ("a?c", "ac", false),
        ("*b*b", "abab", true),
        ("", "a", false),
        ("a**", "a", true),
        ("a?c", "aéc", true),
    ] {
        assert_eq!(wildcard(pattern, text), like, "{pattern} {text}");
    }
}

#[test]
fn every_operator_compares_values_of_its_type() {
    const KEYS: &str = "dynamodb:LeadingKeys";
    const TIME: &str = "aws:CurrentTime";
    const IP: &str = "aws:SourceIp";
    // The operator, the key, a value for which it holds, and one for which it does not.
    for (operator, key, holds, fails) in [
        ("StringEquals", "aws:ResourceTag/stage", "live", "Live"),
        ("StringNotEquals", "AWS:resourcetag/STAGE", "prod", "live"),
        ("StringEqualsIgnoreCase", "aws:PrincipalType", "USER", "Account"),
        ("StringNotEqualsIgnoreCase", "aws:username", "bob", "ALICE"),
        ("StringLike", "aws:ResourceAccount", "1234*", "2*"),
        ("StringNotLike", "aws:RequestedRegion", "eu-*", "us-????-1"),
        ("ArnEquals", "aws:PrincipalArn", ALICE, BOB),
        ("ArnNotEquals", "aws:PrincipalArn", BOB, ALICE),
        (
            "ArnLike",
            "aws:PrincipalArn",
            "arn:aws:iam::*:user/*",
            "arn:aws:iam::*:role/*",
        ),
        ("ArnNotLike", "aws:PrincipalArn", "arn:aws:sts::*:*", "*"),
        ("Bool", "aws:ViaAWSService", "false", "true"),
        ("Null", "aws:ResourceTag/owner", "true", "false"),
        ("NumericEquals", KEYS, "1.20e3", "1201"),
        ("NumericNotEquals", KEYS, "7", "1200.0"),
        ("NumericLessThan", KEYS, "10000", "1200"),
        ("NumericLessThanEquals", KEYS, "1200", "-1300"),
        ("NumericGreaterThan", "aws:EpochTime", "1893455999", "1893456000"),
        (
            "NumericGreaterThanEquals",
            "aws:EpochTime",
            "1893456000",
            "1893456000.5",
        ),
        ("DateEquals", TIME, "2030-01-01T01:30+01:30", "2030-01-01T01:30Z"),
        ("DateEquals", TIME, "2029-12-31T19:00:00-05:00", "2030-13-01"),
        ("DateEquals", "aws:EpochTime", "2030", "2030-02"),
        ("DateNotEquals", TIME, "2030-01-02", "1893456000"),
        ("DateLessThan", TIME, "2030-01-01T00:00:00.001Z", "2030-01-01"),
        ("DateLessThanEquals", TIME, "2030-01-01", "2029-12-31T23:59:59.9999Z"),
        ("DateGreaterThan", TIME, "2020-01-01T00:00:00Z", "2030-01-01T00:00:00Z"),
        ("DateGreaterThanEquals", TIME, "1893456000", "1893456001"),
        ("BinaryEquals", "dynamodb:FirstPartitionKeyValues", "1200", "1201"),
        ("IpAddress", IP, "192.0.2.0/29", "192.0.2.0/30"),
        ("IpAddress", IP, "0.0.0.0/0", "::/0"),
        ("NotIpAddress", IP, "192.0.2.8", "192.0.2.7"),
    ] {
        for (value, decision) in [(holds, Decision::Deny), (fails, Decision::Nothing)] {
            for name in [
                operator,
                &format!("ForAnyValue:{operator}"),
                &format!("ForAllValues:{operator}"),
            ] {
                let policy = conditional("Deny", name, key, value);
                assert_eq!(
                    decide(&policy, ALICE, "dynamodb:GetItem", &["1200"]),
                    decision,
                    "{name} {key} {value}"
                );
            }
        }
    }
    let range = operand::IpRange::parse("2001:DB8::/33").unwrap();
    assert!(range.contains("2001:db8:7fff::1") && !range.contains("2001:db8:8000::1"));
}

#[test]
fn a_multivalued_key_without_a_set_operator_grants_the_least() {
    let with = |effect| conditional(effect, "StringEquals", "dynamodb:LeadingKeys", "a");
    assert_eq!(
        decide(&with("Allow"), BOB, "dynamodb:BatchGetItem", &["a"]),
        Decision::Allow
    );
    assert_eq!(
        decide(&with("Allow"), BOB, "dynamodb:BatchGetItem", &["a", "b"]),
        Decision::Nothing
    );
    assert_eq!(
        decide(&with("Deny"), BOB, "dynamodb:BatchGetItem", &["a", "b"]),
        Decision::Deny
    );
}

#[test]
fn policy_variables_stand_for_the_values_of_their_keys() {
    const STAR: &str = "arn:aws:iam::123456789012:user/*";
    const ROLE: &str = "arn:aws:iam::123456789012:role/reader";
    for (who, operator, value, key, holds) in [
        (ALICE, "StringEquals", "${aws:username}", "alice", true),
        (BOB, "StringEquals", "${aws:username}", "alice", false),
        (
            ALICE,
            "StringLike",
            "${aws:ResourceTag/stage}#${AWS:UserName}#*",
            "live#alice#1",
            true,
        ),
        (STAR, "StringLike", "${aws:username}", "alice", false),
        (ALICE, "StringLike", "${*}${?}${$}", "*?$", true),
        (ALICE, "StringLike", "${*}", "a", false),
        (ROLE, "StringLike", "${aws:username}*", "a", false),
        (ROLE, "StringNotEquals", "${aws:username}", "", true),
        (ROLE, "StringEquals", "${aws:username, 'guest'}", "guest", true),
        (ALICE, "StringEquals", "${unclosed", "${unclosed", true),
    ] {
        let policy = conditional("Deny", operator, "dynamodb:LeadingKeys", value);
        let decision = decide(&policy, who, "dynamodb:GetItem", &[key]);
        assert_eq!(decision == Decision::Deny, holds, "{who} {operator} {value}");
    }
    let mut old = conditional("Deny", "StringEquals", "dynamodb:LeadingKeys", "${aws:username}");
    old.version = Some("2008-10-17".to_owned());
    assert_eq!(decide(&old, ALICE, "dynamodb:GetItem", &["alice"]), Decision::Nothing);
    assert_eq!(
        decide(&old, ALICE, "dynamodb:GetItem", &["${aws:username}"]),
        Decision::Deny
    );
    let own = read(
        r#"{"Effect":"Allow","Principal":"*","Action":"*","Resource":"arn:aws:dynamodb:*:*:table/${aws:username}"}"#,
    );
    assert_eq!(
        decide(&own, "arn:aws:iam::111122223333:user/films", "dynamodb:Scan", &[]),
        Decision::Allow
    );
    assert_eq!(decide(&own, BOB, "dynamodb:Scan", &[]), Decision::Nothing);
}

#[test]
fn a_role_includes_its_sessions() {
    const SESSION: &str = "arn:aws:sts::123456789012:assumed-role/reader/nightly";
    let naming = |role: &str| read(&statement("Deny", &format!(r#"{{"AWS":"{role}"}}"#), r#""*""#, ""));
    for (role, decision) in [
        ("arn:aws:iam::123456789012:role/jobs/reader", Decision::Deny),
        ("arn:aws:iam::123456789012:role/writer", Decision::Nothing),
        ("arn:aws:iam::111122223333:role/reader", Decision::Nothing),
    ] {
        assert_eq!(decide(&naming(role), SESSION, "dynamodb:Scan", &[]), decision, "{role}");
    }
    let by_arn = conditional(
        "Deny",
        "ArnEquals",
        "aws:PrincipalArn",
        "arn:aws:iam::123456789012:role/reader",
    );
    assert_eq!(decide(&by_arn, SESSION, "dynamodb:Scan", &[]), Decision::Deny);
}

#[test]
fn what_cannot_be_evaluated_is_warned_about() {
    for (operator, key, value, warning) in [
        (
            "StringEquals",
            "aws:SourceVpc",
            "vpc-1",
            "aws:SourceVpc cannot be known",
        ),
        (
            "StringEquals",
            "aws:PrincipalTag/team",
            "a",
            "aws:PrincipalTag/team cannot be known",
        ),
        (
            "StringEquals",
            "dynamodb:LeadingKey",
            "a",
            "dynamodb:LeadingKey cannot be known",
        ),
        (
            "StringEquals",
            "dynamodb:LeadingKeys",
            "${www.amazon.com:user_id}",
            "www.amazon.com:user_id cannot be known",
        ),
        ("StringLike", "aws:userid", "AROA*", "their ARN is used"),
        (
            "NotIpAddress",
            "aws:SourceIp",
            "192.0.2.0/24",
            "aws:SourceIp is known only",
        ),
        (
            "DateLessThan",
            "aws:CurrentTime",
            "tomorrow",
            "not a valid value for DateLessThan",
        ),
        (
            "NumericEquals",
            "aws:EpochTime",
            "${aws:EpochTime}",
            "not a valid value",
        ),
        ("Bool", "dynamodb:FullTableScan", "yes", "not a valid value"),
    ] {
        let warnings = conditional("Deny", operator, key, value).warnings(false);
        assert!(
            matches!(&warnings[..], [only] if only.contains(warning)),
            "{warnings:?}"
        );
    }
    assert!(
        conditional("Deny", "IpAddress", "aws:SourceIp", "192.0.2.0/24")
            .warnings(true)
            .is_empty()
    );
    assert_eq!(
        conditional("Deny", "IpAddress", "aws:SourceIp", "192.0.2.0/33")
            .warnings(true)
            .len(),
        1
    );
    let mut policy = conditional("Deny", "StringLike", "aws:ResourceTag/owner", "${aws:username}${*}");
    assert!(policy.warnings(false).is_empty());
    policy.version = None;
    assert!(policy.warnings(false)[0].contains("${aws:username} is not replaced"));
}
