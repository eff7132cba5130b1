//! Evaluates a policy: it allows an access, denies it, or does not apply.

use super::pattern::{Pattern, wildcard};
use super::{AWS, Access, Effect, Listed, Policy, Principal, Principals, Statement, Who};

/// What a policy says about an access.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// A statement denies it, whatever others say.
    Deny,
    /// A statement allows it.
    Allow,
    /// No statement applies.
    Nothing,
}

impl Policy {
    /// What the policy says.
    pub fn decide(&self, access: &Access<'_>) -> Decision {
        let variables = self.has_variables().then_some(access);
        let mut decision = Decision::Nothing;
        for statement in &self.statements {
            if statement.applies(access, variables) {
                match statement.effect {
                    Effect::Deny => return Decision::Deny,
                    Effect::Allow => decision = Decision::Allow,
                }
            }
        }
        decision
    }

    /// The older version of the language has no policy variables.
    pub(super) fn has_variables(&self) -> bool {
        self.version.as_deref() == Some("2012-10-17")
    }
}

impl Statement {
    fn applies(&self, access: &Access<'_>, variables: Option<&Access<'_>>) -> bool {
        let action = access.action.to_ascii_lowercase();
        let mut conditions = self.conditions.iter();
        self.actions
            .includes(|pattern| wildcard(&pattern.to_ascii_lowercase(), &action))
            && self.principals.include(access.principal)
            && self.covers(access.resource, variables)
            && conditions.all(|condition| condition.holds(access, variables, self.effect))
    }

    /// The region in a resource's ARN is the one that the caller signs for, and the account can depend on its access key. A pattern that
    /// restricts access therefore ignores both: otherwise a signature for another region would evade it.
    fn covers(&self, resource: &str, variables: Option<&Access<'_>>) -> bool {
        let restricts = (self.effect == Effect::Deny) != self.resources.negated;
        self.resources.includes(|pattern| {
            let pattern = Pattern::resolve(pattern, variables);
            pattern
                .is_some_and(|pattern| pattern.matches(resource) || restricts && pattern.matches_arn_anywhere(resource))
        })
    }
}

impl Listed {
    fn includes(&self, matches: impl Fn(&str) -> bool) -> bool {
        self.patterns.iter().any(|pattern| matches(pattern)) != self.negated
    }
}

impl Principals {
    fn include(&self, principal: &Principal) -> bool {
        let found = match &self.who {
            Who::Everybody => true,
            Who::Named(kinds) => kinds
                .iter()
                .filter(|(kind, _)| kind == AWS)
                .any(|(_, names)| names.iter().any(|name| principal.is_named_by(name))),
        };
        found != self.negated
    }
}
