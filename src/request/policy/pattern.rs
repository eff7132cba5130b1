//! Strings in policies: wildcards, and policy variables such as `${aws:username}`.

use super::Access;

/// A string of a policy with its variables replaced. What a variable inserts is never a wildcard.
#[derive(Clone, Debug, Default)]
pub(super) struct Pattern(Vec<Symbol>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Symbol {
    /// `*`
    AnyString,
    /// `?`
    AnyCharacter,
    Literal(char),
}

const COLON: Symbol = Symbol::Literal(':');
/// `arn:partition:service:region:account:resource`
const ARN_FIELDS: usize = 6;
const REGION_AND_ACCOUNT: [usize; 2] = [3, 4];

/// What stands between `${` and `}`.
pub(super) struct Variable<'a> {
    /// A condition key, or one of the characters `*`, `?` and `$`.
    pub(super) key: &'a str,
    /// The value for an absent key: `${aws:username, 'guest'}`.
    default: Option<&'a str>,
}

impl<'a> Variable<'a> {
    /// Splits a string at its first variable.
    fn split(text: &'a str) -> Option<(&'a str, Self, &'a str)> {
        let (before, rest) = text.split_once("${")?;
        let (inner, after) = rest.split_once('}')?;
        let (key, default) = inner.split_once(',').unwrap_or((inner, ""));
        let default = default
            .trim()
            .strip_prefix('\'')
            .and_then(|rest| rest.strip_suffix('\''));
        let key = key.trim();
        Some((before, Variable { key, default }, after))
    }

    /// All variables of a string.
    pub(super) fn all(mut text: &'a str) -> impl Iterator<Item = Self> {
        std::iter::from_fn(move || {
            let (_, variable, after) = Variable::split(text)?;
            text = after;
            Some(variable)
        })
    }

    /// True for `${*}`, `${?}` and `${$}`.
    pub(super) fn is_escape(&self) -> bool {
        matches!(self.key, "*" | "?" | "$")
    }

    fn value(&self, access: &Access<'_>) -> Option<String> {
        if self.is_escape() {
            return Some(self.key.to_owned());
        }
        let single = <[String; 1]>::try_from(access.values(self.key)).ok();
        single.map(|[value]| value).or(self.default.map(str::to_owned))
    }
}

impl Pattern {
    /// Reads a string, and replaces its variables if `variables` has values for them. `None`, which matches nothing, if one has no value.
    pub(super) fn resolve(mut text: &str, variables: Option<&Access<'_>>) -> Option<Pattern> {
        let mut symbols = Vec::new();
        while let Some(access) = variables
            && let Some((before, variable, after)) = Variable::split(text)
        {
            symbols.extend(before.chars().map(Symbol::of));
            symbols.extend(variable.value(access)?.chars().map(Symbol::Literal));
            text = after;
        }
        symbols.extend(text.chars().map(Symbol::of));
        Some(Pattern(symbols))
    }

    /// The string, for operators without wildcards.
    pub(super) fn text(&self) -> String {
        let character = |symbol: &Symbol| match symbol {
            Symbol::AnyString => '*',
            Symbol::AnyCharacter => '?',
            Symbol::Literal(character) => *character,
        };
        self.0.iter().map(character).collect()
    }

    pub(super) fn matches(&self, text: &str) -> bool {
        matches(&self.0, text)
    }

    /// Matches each field of an ARN separately.
    pub(super) fn matches_arn(&self, arn: &str) -> bool {
        self.matches_fields(arn, &[])
    }

    /// The same, whatever region and account the pattern names.
    pub(super) fn matches_arn_anywhere(&self, arn: &str) -> bool {
        self.matches_fields(arn, &REGION_AND_ACCOUNT)
    }

    fn matches_fields(&self, arn: &str, ignored: &[usize]) -> bool {
        let patterns: Vec<&[Symbol]> = self.0.splitn(ARN_FIELDS, |symbol| *symbol == COLON).collect();
        if patterns.len() < ARN_FIELDS {
            return self.matches(arn);
        }
        let mut fields = arn.splitn(ARN_FIELDS, ':');
        patterns.iter().enumerate().all(|(position, pattern)| {
            let field = fields.next();
            field.is_some_and(|field| ignored.contains(&position) || matches(pattern, field))
        })
    }
}

impl Symbol {
    fn of(character: char) -> Symbol {
        match character {
            '*' => Symbol::AnyString,
            '?' => Symbol::AnyCharacter,
            character => Symbol::Literal(character),
        }
    }
}

/// True if `text` matches `pattern`, in which `*` stands for any string and `?` for one character.
pub fn wildcard(pattern: &str, text: &str) -> bool {
    Pattern::resolve(pattern, None).is_some_and(|pattern| pattern.matches(text))
}

fn matches(pattern: &[Symbol], text: &str) -> bool {
    let text: Vec<char> = text.chars().collect();
    let (mut at, mut in_text) = (0, 0);
    // The last star, and where the text continues after what it has matched so far.
    let mut star: Option<(usize, usize)> = None;
    while let Some(character) = text.get(in_text) {
        match pattern.get(at) {
            Some(Symbol::AnyString) => {
                star = Some((at, in_text));
                at += 1;
            }
            Some(Symbol::AnyCharacter) => (at, in_text) = (at + 1, in_text + 1),
            Some(Symbol::Literal(wanted)) if wanted == character => (at, in_text) = (at + 1, in_text + 1),
            Some(Symbol::Literal(_)) | None => match star {
                Some((of_star, matched)) => {
                    star = Some((of_star, matched + 1));
                    (at, in_text) = (of_star + 1, matched + 1);
                }
                None => return false,
            },
        }
    }
    let rest = pattern.get(at..).unwrap_or_default();
    rest.iter().all(|symbol| *symbol == Symbol::AnyString)
}
