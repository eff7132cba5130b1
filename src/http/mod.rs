//! The HTTP edge: finds out what a request is about, and makes the response.
//!
//! [`Edge::route`] takes a request that a host has received. It answers it (health, preflight, refusals), or says which operation
//! to run on which request tree. [`Exchange`] then makes the response of the result. Nothing here opens a socket, reads a clock
//! or runs an operation. Requests and responses are flat trees: `{method, path, headers: {name: value}, body}` and `{status,
//! headers, body}`. A host can add the client's address as `sourceIp`, vouch for the client (`isTrusted`), or ask for an access
//! check instead (`check`). With DescribeEndpoints, it adds the `address` at which the request arrived.

mod check;
mod identity;
mod kms;
mod response;

pub use check::Check;

use crate::checksum::crc32;
use crate::error::Error;
use crate::features::Feature;
use crate::request::policy::{Environment, Principal};
use crate::request::respond::{ResponseMemory, endpoints_at};
use crate::request::wire::{BODY_BYTES_MAX, body_bytes_max, read_body, write_body, write_error};
use crate::request::{Operation, Service};
use crate::sigv4::{self, Credentials, Signed};
use crate::value::flat::{Malformed, Map, ValueRef, View};
use response::Response;

/// What the edge of a region knows.
#[derive(Clone, Debug)]
pub struct Edge {
    /// The region of requests that name none.
    pub region: String,
    /// The account of every request, where the database has one of its own.
    pub account: Option<String>,
    /// The keys that are believed; without any, signatures are accepted unread.
    pub credentials: Option<Credentials>,
}

/// The account of requests whose access key is no account id, in a database without an account of its own.
pub const DEFAULT_ACCOUNT: &str = "000000000000";

const JSON_1_0: &str = "application/x-amz-json-1.0";
const JSON: &str = "application/json";
/// What the framework answers where it sees no operation at all.
const UNKNOWN_OPERATION_XML: &[u8] = b"<UnknownOperationException/>\n";
/// A day's preflights need asking once.
const PREFLIGHT_SECONDS: &str = "172800";
/// The headers that AWS's clients send.
const CLIENT_HEADERS: &str = "content-type,x-amz-target,x-amz-date,x-amz-content-sha256,x-amz-security-token,x-amz-user-agent,authorization,amz-sdk-invocation-id,amz-sdk-request,user-agent,content-length,host";

/// What lets a page of another origin read a response.
const CROSS_ORIGIN: [(&str, &str); 2] = [
    ("access-control-allow-origin", "*"),
    (
        "access-control-expose-headers",
        "x-amzn-requestid,x-amz-crc32,x-amzn-errortype,x-amzn-errormessage,date",
    ),
];

/// What time it is, in epoch milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// By the region's clock.
    pub region_ms: u64,
    /// By the clock of those who call, which is another where the region's is virtual.
    pub callers_ms: u64,
}

impl From<u64> for Now {
    fn from(now_ms: u64) -> Self {
        Now {
            region_ms: now_ms,
            callers_ms: now_ms,
        }
    }
}

impl Now {
    /// The one that a request was signed by.
    fn signed(self, request: &Request<'_>) -> u64 {
        let date = request.header("x-amz-date").and_then(sigv4::date::parse);
        let Some(signed_ms) = date.and_then(|seconds| u64::try_from(seconds * 1000).ok()) else {
            return self.callers_ms;
        };
        let [region, callers] = [self.region_ms, self.callers_ms].map(|now| now.abs_diff(signed_ms));
        if region < callers {
            self.region_ms
        } else {
            self.callers_ms
        }
    }
}

/// What is to be done about a request.
#[derive(Debug)]
pub enum Routed {
    /// Nothing more: this is its response tree.
    Answer(Vec<u8>),
    /// An operation is to be run.
    Call(Call),
    /// The policies are to decide on a request that the host serves itself.
    Check(Check),
}

/// An operation that a request asks for.
#[derive(Debug)]
pub struct Call {
    /// Which.
    pub operation: Operation,
    /// Its request tree.
    pub tree: Vec<u8>,
    /// The region of the request's credential scope, or the configured one.
    pub region: String,
    /// The database's account; or else that of the request's access key, or [`DEFAULT_ACCOUNT`].
    pub account: String,
    /// Whom the request was proven to be from: the account's root, unless the key belongs to somebody else.
    pub principal: Option<Principal>,
    /// When and from where it was received.
    pub environment: Environment,
    /// Makes the response.
    pub exchange: Exchange,
}

/// An exchange that waits for its response.
#[derive(Clone, Debug)]
pub struct Exchange {
    request_id: String,
    content_type: &'static str,
    is_cross_origin: bool,
    /// True for operations that answer with no body at all.
    is_silent: bool,
    /// True if the host states the checksum of the body: many have an instruction for it.
    is_summed_by_host: bool,
    /// Replaces the response tree of DescribeEndpoints, whose regional address would direct the client to AWS.
    endpoints: Option<Vec<u8>>,
}

/// A request, taken out of its tree.
struct Request<'a> {
    method: &'a str,
    path: &'a str,
    query: &'a str,
    headers: Map<'a>,
    body: &'a [u8],
    is_summed_by_host: bool,
    /// The host has authenticated the client, so it needs no signature.
    is_trusted: bool,
    source_ip: Option<&'a str>,
    members: Map<'a>,
    check: Option<Map<'a>>,
}

impl<'a> Request<'a> {
    fn read(tree: &'a [u8]) -> Result<Self, Malformed> {
        let members = Map::read(tree)?;
        let target = text(members, "path")?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let View::M(headers) = members.get(b"headers").ok_or(Malformed)?.view()? else {
            return Err(Malformed);
        };
        Ok(Request {
            method: text(members, "method")?,
            path,
            query,
            headers,
            body: match members.get(b"body").map(|body| body.view()) {
                Some(Ok(View::B(body) | View::S(body))) => body,
                None | Some(Ok(View::Null)) => &[],
                Some(_) => return Err(Malformed),
            },
            is_summed_by_host: members.get(b"isSummedByHost").is_some(),
            is_trusted: members.get(b"isTrusted").is_some(),
            source_ip: members.get(b"sourceIp").and_then(as_text),
            members,
            check: match members.get(b"check").map(|check| check.view()) {
                None => None,
                Some(Ok(View::M(check))) => Some(check),
                Some(_) => return Err(Malformed),
            },
        })
    }

    fn header(&self, name: &str) -> Option<&'a str> {
        as_text(self.headers.get(name.as_bytes())?)
    }

    #[inline(never)]
    fn endpoints(&self) -> Option<Vec<u8>> {
        endpoints_at(text(self.members, "address").ok()?.to_owned()).ok()
    }

    /// All headers: a signature may cover any of them.
    fn all_headers(&self) -> Vec<(&'a str, &'a str)> {
        let headers = self.headers.iter();
        headers
            .filter_map(|(name, value)| Some((std::str::from_utf8(name).ok()?, as_text(value)?)))
            .collect()
    }

    fn signed<'s>(&self, headers: &'s [(&'a str, &'a str)]) -> Signed<'s>
    where
        'a: 's,
    {
        Signed {
            service: sigv4::SERVICE,
            method: self.method,
            path: self.path,
            query: self.query,
            headers,
            body: self.body,
        }
    }
}

fn text<'a>(members: Map<'a>, name: &str) -> Result<&'a str, Malformed> {
    members.get(name.as_bytes()).and_then(as_text).ok_or(Malformed)
}

fn as_text(value: ValueRef<'_>) -> Option<&str> {
    match value.view() {
        Ok(View::S(text)) => std::str::from_utf8(text).ok(),
        _ => None,
    }
}

impl Edge {
    /// Decides what a request asks for. `now` is the time for signatures, `draw` a seeded source of numbers for the
    /// request's id.
    ///
    /// # Errors
    /// [`Malformed`] for a tree that is no request.
    pub fn route(&self, tree: &[u8], now: impl Into<Now>, draw: &mut dyn FnMut() -> u64) -> Result<Routed, Malformed> {
        let request = Request::read(tree)?;
        let now = now.into();
        let content_type = media_type(request.header("content-type"));
        let exchange = Exchange {
            // A check is no request of a client, and must not change the ids that a seed gives.
            request_id: match request.check {
                Some(_) => String::new(),
                None => request_id(draw),
            },
            content_type: content_type.unwrap_or(JSON_1_0),
            is_cross_origin: request.header("origin").is_some(),
            is_silent: false,
            is_summed_by_host: request.is_summed_by_host,
            endpoints: None,
        };
        if let Some(check) = request.check.filter(|_| Feature::Access.is_built()) {
            return Ok(match self.check(&request, check, now, &exchange) {
                Ok(Some(check)) => Routed::Check(check),
                Ok(None) => Routed::Answer(exchange.empty()),
                Err(error) => Routed::Answer(exchange.fail(&error)),
            });
        }
        Ok(match request.method {
            "POST" if content_type.is_some() => match self.call(&request, now) {
                Ok((operation, tree)) => {
                    let (region, account, principal) = self.place(&request);
                    let exchange = Exchange {
                        is_silent: !operation.has_output(),
                        endpoints: (operation == Operation::DescribeEndpoints)
                            .then(|| request.endpoints())
                            .flatten(),
                        ..exchange
                    };
                    Routed::Call(Call {
                        operation,
                        tree,
                        region,
                        account,
                        principal,
                        environment: self.environment(&request, now),
                        exchange,
                    })
                }
                Err(error) => Routed::Answer(exchange.fail(&error)),
            },
            "POST" if Feature::Access.is_built() && identity::is_asked(&request) => {
                Routed::Answer(self.identify(&request, now, &exchange))
            }
            "POST" if Feature::Access.is_built() && kms::is_describe_key(&request) => {
                Routed::Answer(self.describe_key(&request, now, &exchange))
            }
            "GET" | "HEAD" if request.path == "/" => Routed::Answer(exchange.health(&self.region, request.method)),
            "OPTIONS" if exchange.is_cross_origin => Routed::Answer(exchange.preflight(&request)),
            _ => Routed::Answer(exchange.unknown()),
        })
    }

    /// The operation and the error of an API request that [`Edge::route`] rejects, because of its signature or its body.
    pub fn rejection(&self, tree: &[u8], now: Now) -> Option<(Operation, Error)> {
        let request = Request::read(tree).ok()?;
        let operation = target(request.header("x-amz-target")?)?;
        let is_call = request.method == "POST" && request.check.is_none();
        Some((operation, is_call.then(|| self.call(&request, now).err())??))
    }

    /// Where a request is at home, by its credential scope.
    fn place(&self, request: &Request<'_>) -> (String, String, Option<Principal>) {
        let scope = request.header("authorization").and_then(sigv4::scope);
        self.place_of(scope.map(|scope| (scope.access_key, scope.region)))
    }

    /// The same by an access key and the region that it is used for, which may be empty.
    fn place_of(&self, key_and_region: Option<(&str, &str)>) -> (String, String, Option<Principal>) {
        let (access_key, region) = key_and_region.unzip();
        let region = region.filter(|region| !region.is_empty());
        let of_key = access_key.and_then(sigv4::account_of);
        let account = self.account.as_deref().or(of_key).unwrap_or(DEFAULT_ACCOUNT);
        let principal = self.credentials.as_ref().map(|credentials| {
            let arn = access_key.and_then(|access_key| credentials.principal(access_key));
            arn.map_or_else(|| Principal::root(account), |arn| Principal { arn: arn.to_owned() })
        });
        (region.unwrap_or(&self.region).to_owned(), account.to_owned(), principal)
    }

    fn environment(&self, request: &Request<'_>, now: Now) -> Environment {
        // Without keys, no policy is evaluated.
        let header = |name| {
            self.credentials
                .as_ref()
                .and_then(|_| request.header(name))
                .map(str::to_owned)
        };
        Environment {
            time_ms: now.region_ms,
            source_ip: request.source_ip.map(str::to_owned),
            user_agent: header("user-agent"),
            referer: header("referer"),
        }
    }

    /// Verifies the signature of a request to another service, if the database has access keys.
    fn authenticate(&self, request: &Request<'_>, service: &'static str, now: Now) -> Result<(), Error> {
        let Some(credentials) = &self.credentials else {
            return Ok(());
        };
        let headers = request.all_headers();
        let signed = Signed {
            service,
            ..request.signed(&headers)
        };
        sigv4::verify(&signed, credentials, now.signed(request))?;
        Ok(())
    }

    /// The operation that a request asks for, and its request tree.
    fn call(&self, request: &Request<'_>, now: Now) -> Result<(Operation, Vec<u8>), Error> {
        if request.body.len() > BODY_BYTES_MAX {
            return Err(Error::RequestEntityTooLargeException);
        }
        if let Some(credentials) = self.credentials.as_ref().filter(|_| !request.is_trusted) {
            sigv4::verify(
                &request.signed(&request.all_headers()),
                credentials,
                now.signed(request),
            )?;
        }
        let operation = request
            .header("x-amz-target")
            .and_then(target)
            .ok_or(Error::UnknownOperationException)?;
        let tree = read_body(operation, request.body)?;
        crate::request::members::require_client_token(operation, &tree).map_err(Error::invalid)?;
        Ok((operation, tree))
    }
}

/// Whether a request says that the console has sent it. Any client can say so.
pub fn is_from_console(tree: &[u8]) -> bool {
    Request::read(tree).is_ok_and(|request| request.header("x-snowglobe-client") == Some("console"))
}

/// Whether an AWS SDK marks a request as a retry, with `amz-sdk-request: attempt=2; max=3`.
pub fn is_retry(tree: &[u8]) -> bool {
    let Ok(request) = Request::read(tree) else { return false };
    let mut fields = request.header("amz-sdk-request").unwrap_or_default().split(';');
    let attempt = fields.find_map(|field| field.trim().strip_prefix("attempt="));
    attempt.is_some_and(|attempt| attempt != "1")
}

/// The operation of a target: the API's name, a dot, the operation's name.
fn target(target: &str) -> Option<Operation> {
    let (prefix, name) = target.split_once('.')?;
    let service = [Service::DynamoDb, Service::Streams]
        .into_iter()
        .find(|service| service.target_prefix() == prefix)?;
    Operation::from_name(service, name)
}

/// The media type of a body, if it is one that is read.
fn media_type(header: Option<&str>) -> Option<&'static str> {
    let media_type = header?.split(';').next().unwrap_or_default().trim();
    [JSON_1_0, JSON]
        .into_iter()
        .find(|known| media_type.eq_ignore_ascii_case(known))
}

/// Symbols of a request id.
const ID_SYMBOLS: &[u8; 32] = b"0123456789ABCDEFGHIJKLMNOPQRSTUV";
const ID_LENGTH: usize = 52;

/// A request id as AWS's look: 52 symbols of base 32.
fn request_id(draw: &mut dyn FnMut() -> u64) -> String {
    let mut id = String::with_capacity(ID_LENGTH);
    let (mut number, mut symbols_left) = (0u64, 0);
    for _ in 0..ID_LENGTH {
        if symbols_left == 0 {
            // A number of 64 bits has twelve symbols of five bits.
            (number, symbols_left) = (draw(), 12);
        }
        let symbol = ID_SYMBOLS.get((number & 31) as usize).copied().unwrap_or(b'0');
        id.push(char::from(symbol));
        number >>= 5;
        symbols_left -= 1;
    }
    id
}

impl Exchange {
    /// The request's id, for events and traces.
    pub fn request_id(&self) -> &str {
        &self.request_id
    }

    /// The response tree of an operation's response tree.
    pub fn succeed(&self, tree: &[u8]) -> Vec<u8> {
        if self.is_silent {
            return self.empty();
        }
        let tree = self.endpoints.as_deref().unwrap_or(tree);
        let mut body = Vec::with_capacity(tree.len() * 2 + response::HEAD_BYTES);
        match write_body(tree, &mut body) {
            Ok(()) => self.respond(200, self.content_type, body),
            Err(Malformed) => {
                debug_assert!(false, "operations answer with response trees");
                self.fail(&Error::InternalServerError)
            }
        }
    }

    /// As [`Exchange::succeed`] for a large tree, in a buffer of the exact size.
    ///
    /// # Errors
    /// ServiceUnavailable if it does not fit.
    #[cold]
    pub fn succeed_within(&self, tree: &[u8], memory: &dyn ResponseMemory) -> Result<Vec<u8>, Error> {
        let bytes = body_bytes_max(tree).map_err(|_| Error::InternalServerError)?;
        let mut body = memory.buffer(bytes + response::HEAD_BYTES)?;
        write_body(tree, &mut body).map_err(|_| Error::InternalServerError)?;
        Ok(self.respond(200, self.content_type, body))
    }

    /// The response tree of a refusal or failure.
    pub fn fail(&self, error: &Error) -> Vec<u8> {
        self.respond(error.http_status(), self.content_type, write_error(error))
    }

    fn empty(&self) -> Vec<u8> {
        self.respond(200, self.content_type, Vec::new())
    }

    fn health(&self, region: &str, method: &str) -> Vec<u8> {
        let body = format!("healthy: dynamodb.{region}.amazonaws.com ");
        let sent = if method == "HEAD" { "" } else { &body };
        self.write(200, "text/plain", Some(crc32(body.as_bytes())), &[], sent.into())
    }

    fn unknown(&self) -> Vec<u8> {
        self.respond(404, "text/xml", UNKNOWN_OPERATION_XML.into())
    }

    fn xml(&self, status: u16, body: &str) -> Vec<u8> {
        self.respond(status, "text/xml", body.into())
    }

    fn preflight(&self, request: &Request<'_>) -> Vec<u8> {
        let asked = request.header("access-control-request-headers");
        let allowed = [
            ("access-control-allow-methods", "GET, HEAD, POST, OPTIONS"),
            ("access-control-allow-headers", asked.unwrap_or(CLIENT_HEADERS)),
            ("access-control-max-age", PREFLIGHT_SECONDS),
        ];
        self.write(200, "text/plain", Some(crc32(&[])), &allowed, Vec::new())
    }

    fn respond(&self, status: u16, content_type: &str, body: Vec<u8>) -> Vec<u8> {
        let crc32 = (!self.is_summed_by_host).then(|| crc32(&body));
        self.write(status, content_type, crc32, &[], body)
    }

    /// The response tree, with the headers that each response has and `further` ones.
    fn write(
        &self,
        status: u16,
        content_type: &str,
        crc32: Option<u32>,
        further: &[(&str, &str)],
        body: Vec<u8>,
    ) -> Vec<u8> {
        let crc32 = crc32.map(|crc32| crc32.to_string());
        let own = [("content-type", content_type), ("x-amzn-requestid", &self.request_id)];
        let sum = crc32.as_deref().map(|crc32| ("x-amz-crc32", crc32));
        let shared = if self.is_cross_origin { &CROSS_ORIGIN[..] } else { &[] };
        let headers = [&own, sum.as_slice(), shared, further];
        Response { status, headers, body }.write_flat()
    }
}

#[cfg(test)]
mod tests;
