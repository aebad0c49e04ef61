//! Expressions pass the placeholder of an external secret on, and fail if they inspect it.

use expr::workflow::{NoTasks, Scope, evaluate};
use expr::{Context, EmptyKeySource, render_text};
use serde_json::{Value, json};

const PLACEHOLDER: &str = "squall-secret-01234567890123456789'': ,Ä98765432109876543210";
const SECRET: &str = "walnut";
const REJECTION: &str = "can't be applied to an external secret";

/// Evaluates a text in which `@` stands for the variable with the secret.
fn outcome(text: &str, secret: &str) -> Result<Value, String> {
    let ctx = json!({"s": secret, "list": ["a", secret], "map": {"user": "ana", "password": secret}});
    let scope = Scope { ctx: ctx.as_object().unwrap(), task: None, item: None, tasks: &NoTasks, keys: &EmptyKeySource };
    evaluate(&json!(text.replace('@', "ctx().s")), &scope).map_err(|error| error.to_string())
}

/// Returns the texts for two lists of expressions with semicolons between them.
fn texts(yaql: &str, jinja: &str) -> Vec<String> {
    let yaql = yaql.split("; ").map(|inside| format!("<% {inside} %>"));
    yaql.chain(jinja.split("; ").map(|inside| format!("{{{{ {inside} }}}}"))).collect()
}

#[test]
fn inspections_fail() {
    let mut texts = texts(
        "@ = 'a'; 'a' != @; @ < 'a'; len(@); ('a' + @).len(); 'a' in @; @ in ['a']; 'b' in ctx().list; @ =~ 'a'; \
         'b' in ctx().list.select($); @.substring(0, 2); @.replace('a', 'b'); @.trim(); 'a'.startsWith(@); \
         ctx().list = ['a', 'b']; ctx().list.select(len($)); ctx().list.indexOf('b'); ctx().map.get(@); \
         regex_match(@, 'a'); let(x => @) -> $x.toUpper()",
        "@ == 'a'; 'a'!=@; 'a' < @ < 'z'; @ | length; ('a' ~ @)|length > 8; 'a' in @; @ not in ['a']; @[:2]; @[0]; \
         'b' in ctx().list; @ | replace('a', 'b'); @ | int; @ | default('') | trim; @.lower(); 'a'.startswith(@); \
         @ is eq 'a'; @ is not in ['a']; ctx().list == ['a', 'b']; ctx().list | map('length') | list; \
         ctx().list[1][1:]; regex_match(@, 'a'); 1 if ctx().map['password'] == 'a' else 2; '%s' % @ == 'a'; \
         1 is in [1] and ctx().nothing is not defined and ctx().map[ctx().map | first] and @ | length",
    );
    texts.push("{% for x in ctx().list if x == 'b' %}{% endfor %}".to_owned());
    texts.push("{% set l = [] %}{% set _ = l.append(@) %}{% if l[0]|length > 8 -%} a {% endif %}".to_owned());
    let is_rejected = |text: &str| outcome(text, PLACEHOLDER).is_err_and(|error| error.contains(REJECTION));
    texts.retain(|text| outcome(text, SECRET).is_err() || !is_rejected(text));
    assert!(texts.is_empty(), "{texts:#?}");

    // As in action chains and in the defaults of parameters.
    let vars = json!({"s": PLACEHOLDER});
    let context = Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource };
    assert!(render_text("{{ s | length }}", &context).unwrap_err().to_string().contains(REJECTION));
}

#[test]
fn other_uses_give_the_same_result_as_with_the_secret() {
    let mut texts = texts(
        "'a' + @; concat(@, 'a'); str(@); @ = null; @ != ''; not @; isEmpty(@); coalesce(null, @); len(ctx().list); \
         ctx().list.join(':'); 'a'.replace('a', @); ctx().map.user = 'ana'; ctx().map.set(b, @); ctx().list = []; \
         'password' in ctx().map.keys(); ctx().get(s)",
        "'a' ~ @; @ == none; @ != ''; @ is string; @ if @ else 'a'; @ | default('a'); ctx().list | length; \
         ctx().list[1]; ctx().list | select | join(':'); 'a' | replace('a', @); '%s' % @; 'a{}b'.format(@); \
         ctx().map.user | upper == 'ANA'; 'password' in ctx().map; ctx().map.get('b', @); ctx().list != []; \
         ctx().list | map('string') | list; ctx().map | to_json_string | from_json_string",
    );
    texts.retain(|text| {
        let inserted = outcome(text, PLACEHOLDER).map(|value| value.to_string().replace(PLACEHOLDER, SECRET));
        inserted.is_err() || inserted != outcome(text, SECRET).map(|value| value.to_string())
    });
    assert!(texts.is_empty(), "{texts:#?}");
}
