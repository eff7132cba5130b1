//! The principal of a request, and what its ARN says about it.

/// An authenticated caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Principal {
    /// Such as `arn:aws:iam::123456789012:user/alice`.
    pub arn: String,
}

impl Principal {
    /// The root user of an account.
    pub fn root(account: &str) -> Self {
        Principal {
            arn: format!("arn:aws:iam::{account}:root"),
        }
    }

    /// The account.
    pub fn account(&self) -> &str {
        self.arn.split(':').nth(4).unwrap_or_default()
    }

    /// `aws:userid`. IAM generates the ids of users and roles; here their ARN stands in, which is as unique.
    pub fn user_id(&self) -> &str {
        match self.resource() {
            ("root", _) => self.account(),
            _ => &self.arn,
        }
    }

    /// `aws:username`, which only IAM users have.
    pub(super) fn user_name(&self) -> Option<&str> {
        match self.resource() {
            ("user", path) => path.rsplit('/').next(),
            _ => None,
        }
    }

    /// `aws:PrincipalType`.
    pub(super) fn kind(&self) -> &'static str {
        match self.resource().0 {
            "root" => "Account",
            "role" | "assumed-role" => "AssumedRole",
            "federated-user" => "FederatedUser",
            _ => "User",
        }
    }

    /// `aws:PrincipalArn`. A role session has the ARN of its role.
    pub(super) fn principal_arn(&self) -> String {
        match self.session_role() {
            Some(role) => format!("arn:aws:iam::{}:role/{role}", self.account()),
            None => self.arn.clone(),
        }
    }

    /// True if an entry of a `Principal` element includes this caller. An account includes all its principals, a role all its sessions.
    pub(super) fn is_named_by(&self, name: &str) -> bool {
        if name == "*" || name == self.arn {
            return true;
        }
        let named = Principal { arn: name.to_owned() };
        named.account() == self.account()
            && match named.resource() {
                ("root", _) => true,
                // The ARN of a session omits the role's path.
                ("role", path) => path.rsplit('/').next() == self.session_role(),
                _ => false,
            }
    }

    fn session_role(&self) -> Option<&str> {
        match self.resource() {
            ("assumed-role", path) => path.split('/').next(),
            _ => None,
        }
    }

    /// The resource type and path of the ARN, such as `user` and `staff/alice`.
    fn resource(&self) -> (&str, &str) {
        let resource = self.arn.splitn(6, ':').nth(5).unwrap_or_default();
        resource.split_once('/').unwrap_or((resource, ""))
    }
}
