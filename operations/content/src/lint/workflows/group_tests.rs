//! Finds tests such as `'group:prod' in hosts`. Admission replaces each group with its hosts, so a safeguard that depends
//! on such a test never applies.

use model::Object;
use model::host::selector::Selector;
use serde_json::Value;

use super::text_tests::{END, Tokens, unquoted};
use crate::lint::code::each_template;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

/// The tokens that separate one test from the next.
const BOUNDARIES: [&str; 7] = [END, "and", "or", "if", "elif", "else", "=>"];
/// The tokens that can derive a new value from the subject, or replace it. A test with one of them may not be about the
/// subject itself.
const BUILDERS: [&str; 7] = ["+", "~", "default", "d", "replace", "for", "set"];
const COMPARISONS: [&str; 4] = ["==", "!=", "=", "in"];
/// The tests, filters and methods that look for their argument.
const SEARCHES: [&str; 8] = ["eq", "equalto", "ne", "select", "reject", "contains", "count", "startswith"];

/// Checks a template in which these variables are hosts, or lists of hosts.
pub fn check(template: &str, subjects: &[&str], place: &Place, findings: &mut Findings) {
    let tokens = Tokens::of_both_languages(template);
    if subjects.iter().any(|subject| tokens.binds(subject)) {
        return;
    }
    let tests = tokens.all().split(|token| BOUNDARIES.contains(token));
    for (subject, group) in tests.filter_map(|test| tested_group(test, subjects)) {
        let message = format!(
            "A group is replaced by its hosts, so \"{subject}\" never has '{group}'. To require an approval or a window for \
             these hosts, have an administrator add a policy with resource_ref: \"{group}\". Otherwise, test for a host, \
             such as 'host:web1'."
        );
        findings.warning(Code::TypeMismatch, place.word(subject), message);
    }
}

/// Checks a definition in one of StackStorm's languages, given the parameters of an action that runs it.
pub fn check_definition(document: &Value, parameters: &Object, place: &Place, findings: &mut Findings) {
    let is_host = |schema: &Value| schema["format"] == "host" || schema["items"]["format"] == "host";
    let hosts = Vec::from_iter(parameters.iter().filter(|(_, schema)| is_host(schema)).map(|(name, _)| name.as_str()));
    if !hosts.is_empty() {
        each_template(document, place, &mut |template, place| check(template, &hosts, place, findings));
    }
}

/// Returns the subject of a test, and the group that it is tested for.
fn tested_group<'t>(test: &[&'t str], subjects: &[&str]) -> Option<(&'t str, &'t str)> {
    if test.iter().any(|token| BUILDERS.contains(token)) {
        return None;
    }
    let is_punctuation = |token: &&str| ["(", ")", "[", "]", ",", "not"].contains(token);
    let words = Vec::from_iter(test.iter().copied().filter(|token| !is_punctuation(token)));
    let is_group = |word: &&str| matches!(unquoted(word).and_then(Selector::parse), Some(Selector::Group(_)));
    let at = words.iter().position(is_group)?;
    let is_operator = |word: &&str| unquoted(word).is_none();
    let subject = match words[..at].iter().copied().rfind(is_operator) {
        Some(operator) => {
            let name = operator.rsplit('.').next()?;
            subject_of(&words, subjects).filter(|_| COMPARISONS.contains(&name) || SEARCHES.contains(&name))?
        }
        None => {
            let operator = words.iter().position(is_operator).filter(|at| COMPARISONS.contains(&words[*at]))?;
            subject_of(&words[operator + 1..], subjects)?
        }
    };
    Some((subject, unquoted(words[at])?))
}

/// Returns the subject with which an operand begins, as in `hosts`, `ctx(hosts)`, `ctx().hosts` or `$.hosts`.
fn subject_of<'t>(operand: &[&'t str], subjects: &[&str]) -> Option<&'t str> {
    let word = operand.iter().copied().find(|word| !["ctx", "$", "."].contains(word))?;
    let name = unquoted(word).filter(|_| operand[0] == "ctx").unwrap_or(word);
    name.strip_prefix("_.").unwrap_or(name).split('.').next().filter(|name| subjects.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(template: &str) -> usize {
        let mut findings = Findings::default();
        check(template, &["hosts", "item"], &Place::default(), &mut findings);
        findings.into_entries().count()
    }

    #[test]
    fn each_way_to_test_for_a_group_is_reported() {
        for template in [
            "{{ 'group:prod' in hosts }}",
            "{{ force or \"group:prod\" not in hosts }}",
            "{{ not ('group:prod' in hosts | list) }}",
            "{{ 'group:prod' in hosts.split(',') }}",
            "{{ hosts == 'group:prod' }}",
            "{{ 'group:prod' != hosts }}",
            "{{ hosts == ['group:prod'] }}",
            "{{ hosts[0] == 'group:prod' }}",
            "{{ item == 'group:prod' }}",
            "{{ item not in ['host:a', 'group:prod'] }}",
            "{{ item is eq 'group:prod' }}",
            "{{ item.startswith('group:prod') }}",
            "{{ hosts | select('equalto', 'group:prod') | list | length > 0 }}",
            "{% set n = 1 %}{% if 'group:prod' in hosts %}yes{% endif %}",
            "{{ 'group:prod' in ctx('hosts') }}",
            "{{ 'group:prod' in _.hosts }}",
            "<% 'group:prod' in ctx(hosts) %>",
            "<% succeeded() and not 'group:prod' in ctx().hosts %>",
            "<% ctx(hosts) = 'group:prod' %>",
            "<% $.hosts.contains('group:prod') %>",
        ] {
            assert_eq!(count(template), 1, "{template}");
        }
    }

    #[test]
    fn other_uses_of_a_group_are_accepted() {
        for template in [
            "{{ 'host:web1' in hosts }}",
            "{{ 'group:prod' in wanted }}",
            "{{ wanted == 'group:prod' and hosts }}",
            "{{ 'group:prod' in result.hosts }}",
            "{{ hosts or 'group:prod' }}",
            "{{ hosts | default('group:prod') }}",
            "{{ 'group:prod' if hosts == '' else hosts }}",
            "{{ hosts + ['group:prod'] }}",
            "{{ (hosts == '') | ternary('group:prod', hosts) }}",
            "{% for item in ['group:prod', 'db'] %}{{ item == 'group:prod' }}{% endfor %}",
            "'group:prod' in hosts {# 'group:prod' in hosts #}",
            "<% switch(ctx(hosts) = '' => 'group:prod', true => ctx(hosts)) %>",
            "<% coalesce(ctx(hosts), 'group:prod') %>",
        ] {
            assert_eq!(count(template), 0, "{template}");
        }
    }
}
