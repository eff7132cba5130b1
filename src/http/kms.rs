//! DescribeKey of KMS, for DynamoDB's AWS managed key only. Terraform's provider needs its ARN to tell it from a customer managed key.

use super::{Edge, Exchange, Now, Request};
use crate::request::wire::scan::{ElementOrder, Scanner, Token};
use crate::request::wire::write_text;
use crate::table::Origin;

/// The service, as signatures name it.
const SERVICE: &str = "kms";
const JSON_1_1: &str = "application/x-amz-json-1.1";
const NOT_FOUND: &[u8] =
    br#"{"__type":"NotFoundException","message":"Snowglobe describes only the key alias/aws/dynamodb"}"#;
const NO_KEY_ID: &[u8] =
    br#"{"__type":"ValidationException","message":"The request must be a JSON object with a KeyId"}"#;

pub(super) fn is_describe_key(request: &Request<'_>) -> bool {
    request.header("x-amz-target") == Some("TrentService.DescribeKey")
}

impl Edge {
    pub(super) fn describe_key(&self, request: &Request<'_>, now: Now, exchange: &Exchange) -> Vec<u8> {
        if let Err(error) = self.authenticate(request, SERVICE, now) {
            return exchange.fail(&error);
        }
        let (region, account, _) = self.place(request);
        let origin = Origin::new(&region, &account);
        let arn = origin.encryption_key(None);
        match key_id(request.body) {
            Some(key) if origin.encryption_key(Some(&key)) == arn => {
                exchange.respond(200, JSON_1_1, metadata(&arn, &account))
            }
            Some(_) => exchange.respond(400, JSON_1_1, NOT_FOUND.into()),
            None => exchange.respond(400, JSON_1_1, NO_KEY_ID.into()),
        }
    }
}

fn key_id(body: &[u8]) -> Option<String> {
    let mut scanner = Scanner::new(std::str::from_utf8(body).ok()?);
    if scanner.value().ok()? != Token::Object {
        return None;
    }
    let mut order = ElementOrder::First;
    loop {
        let name = scanner.member(&mut order).ok()??;
        match scanner.value().ok()? {
            Token::String(key) if name == "KeyId" => return Some(key.into_owned()),
            other => scanner.skip(&other).ok()?,
        }
    }
}

fn metadata(arn: &str, account: &str) -> Vec<u8> {
    let id = arn.rsplit('/').next().unwrap_or_default();
    let mut json = br#"{"KeyMetadata":{"#.to_vec();
    for (name, value) in [("AWSAccountId", account), ("KeyId", id), ("Arn", arn)] {
        write_text(name.as_bytes(), &mut json);
        json.push(b':');
        write_text(value.as_bytes(), &mut json);
        json.push(b',');
    }
    json.extend_from_slice(
        br#""Enabled":true,"KeyState":"Enabled","KeyManager":"AWS","Origin":"AWS_KMS","KeyUsage":"ENCRYPT_DECRYPT","KeySpec":"SYMMETRIC_DEFAULT","MultiRegion":false}}"#,
    );
    json
}
