//! Tokens of YAQL and Jinja, as far as the translation needs them.

use expr::workflow::Language;

/// Functions of YAQL that evaluate arguments with another value of `$`, with the positions of these arguments after the
/// receiver.
const LAMBDAS: [(&str, &[usize]); 5] = [
    (
        "where filter select map selectMany orderBy orderByDescending thenBy thenByDescending any all takeWhile \
         skipWhile aggregate reduce accumulate indexWhere lastIndexWhere splitWhere sliceWhere distinct assert",
        &[0],
    ),
    ("toDict generateMany", &[0, 1]),
    ("groupBy generate", &[0, 1, 2]),
    ("join mergeWith", &[1, 2]),
    ("search searchAll replaceBy", &[1]),
];

pub fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Splits off the word that a text begins with, which may be empty.
pub fn split_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c| !is_word(c)).unwrap_or(text.len()))
}

/// Splits off the first token: a quoted text, a word, a variable of YAQL, or one character.
pub fn split_token(code: &str) -> Option<(&str, &str)> {
    let first = code.chars().next()?;
    let length = match first {
        '\'' | '"' | '`' => {
            let mut is_escaped = false;
            let end = code[1..].find(|c| {
                let is_end = c == first && !is_escaped;
                is_escaped = c == '\\' && !is_escaped;
                is_end
            });
            end.map_or(code.len(), |at| at + 2)
        }
        '$' => 1 + split_word(&code[1..]).0.len(),
        _ if is_word(first) => split_word(code).0.len(),
        _ => first.len_utf8(),
    };
    Some(code.split_at(length))
}

/// Splits off a constant name and the whitespace around it. The name is quoted, or in YAQL a bare word.
pub fn split_name(code: &str, language: Language) -> Option<(&str, &str)> {
    let (token, rest) = split_token(code.trim_start())?;
    let quoted = ['\'', '"'].into_iter().find_map(|quote| token.strip_prefix(quote)?.strip_suffix(quote));
    let bare = Some(token).filter(|token| language == Language::Yaql && token.starts_with(is_word));
    Some((quoted.or(bare).filter(|name| !name.contains('\\'))?, rest.trim_start()))
}

/// Splits off the access to a field with a constant name: `.name` or `['name']`. A method isn't a field.
pub fn split_field(code: &str, language: Language) -> Option<(&str, &str)> {
    let code = code.trim_start();
    if let Some(index) = code.strip_prefix('[') {
        let (name, rest) = split_name(index, language)?;
        return Some((name, rest.strip_prefix(']')?));
    }
    let (name, rest) = split_word(code.strip_prefix('.').or_else(|| code.strip_prefix("?."))?.trim_start());
    (!name.is_empty() && !rest.starts_with('(')).then_some((name, rest))
}

/// Returns the constant name in `.get(name, …)` or `.containsKey(name)`.
pub fn optional_field(code: &str, language: Language) -> Option<&str> {
    let arguments = code.strip_prefix(".get(").or_else(|| code.strip_prefix(".containsKey("))?;
    let (name, rest) = split_name(arguments, language)?;
    rest.starts_with([',', ')']).then_some(name)
}

/// Open brackets of a YAQL expression.
#[derive(Debug, Default)]
pub struct Brackets(Vec<Bracket>);

#[derive(Debug)]
struct Bracket {
    lambdas: &'static [usize],
    /// Position of the current argument; `None` for the receiver of a call that isn't written as a method.
    argument: Option<usize>,
}

impl Brackets {
    /// Takes the next token, which follows the code `before`.
    pub fn advance(&mut self, token: &str, before: &str) {
        match token {
            "(" | "[" | "{" => {
                let receiver = before.trim_end_matches(is_word);
                let function = &before[receiver.len()..];
                let found = LAMBDAS.iter().find(|(names, _)| names.split(' ').any(|name| name == function));
                let lambdas = found.filter(|_| token == "(").map(|(_, lambdas)| *lambdas).unwrap_or_default();
                self.0.push(Bracket { lambdas, argument: receiver.trim_end().ends_with('.').then_some(0) });
            }
            ")" | "]" | "}" => {
                self.0.pop();
            }
            "," => {
                if let Some(bracket) = self.0.last_mut() {
                    bracket.argument = Some(bracket.argument.map_or(0, |argument| argument + 1));
                }
            }
            _ => {}
        }
    }

    /// Returns `true` if `$` stands for a value that a function provides, and not for the context.
    pub fn is_in_lambda(&self) -> bool {
        self.0.iter().any(|bracket| bracket.argument.is_some_and(|argument| bracket.lambdas.contains(&argument)))
    }
}
