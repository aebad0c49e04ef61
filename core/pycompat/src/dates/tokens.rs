//! The parts that the text of a date consists of, and the words that it may contain.

use chrono::Weekday;

const MONTHS: &str = "january february march april may june july august september october november december";
const WEEKDAYS: &str = "monday tuesday wednesday thursday friday saturday sunday";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Token<'a> {
    Digits(&'a str),
    Word(&'a str),
    /// Any other character. All whitespace is a space.
    Mark(char),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    Hour,
    Minute,
    Second,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HalfDay {
    Am,
    Pm,
}

pub fn split(mut text: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let run = |fits: fn(char) -> bool| text.split_at(text.find(|c| !fits(c)).unwrap_or(text.len()));
        let (token, rest) = if first.is_ascii_digit() {
            let (digits, rest) = run(|c| c.is_ascii_digit());
            (Token::Digits(digits), rest)
        } else if first.is_alphabetic() {
            let (word, rest) = run(char::is_alphabetic);
            (Token::Word(word), rest)
        } else if first.is_whitespace() {
            (Token::Mark(' '), text.trim_start())
        } else {
            (Token::Mark(first), &text[first.len_utf8()..])
        };
        tokens.push(token);
        text = rest;
    }
    tokens
}

impl Token<'_> {
    /// Returns `true` for one of these words, in any case.
    pub fn is_any(self, words: &[&str]) -> bool {
        matches!(self, Self::Word(word) if words.iter().any(|one| one.eq_ignore_ascii_case(word)))
    }

    /// Returns the position of the name that begins with this word of at least three letters.
    fn position_in(self, names: &str) -> Option<u8> {
        let Self::Word(word) = self else { return None };
        let begins = |name: &str| name.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
        (0..).zip(names.split(' ')).find(|(_, name)| word.len() >= 3 && begins(name)).map(|(position, _)| position)
    }

    pub fn month(self) -> Option<u32> {
        self.position_in(MONTHS).map(|position| u32::from(position) + 1)
    }

    pub fn weekday(self) -> Option<Weekday> {
        Weekday::try_from(self.position_in(WEEKDAYS)?).ok()
    }

    pub fn unit(self) -> Option<Unit> {
        let units = [
            (Unit::Hour, ["h", "hour", "hours"]),
            (Unit::Minute, ["m", "minute", "minutes"]),
            (Unit::Second, ["s", "second", "seconds"]),
        ];
        units.into_iter().find(|(_, words)| self.is_any(words)).map(|(unit, _)| unit)
    }

    pub fn half_day(self) -> Option<HalfDay> {
        let halves = [(HalfDay::Am, ["am", "a"]), (HalfDay::Pm, ["pm", "p"])];
        halves.into_iter().find(|(_, words)| self.is_any(words)).map(|(half, _)| half)
    }

    pub fn is_utc(self) -> bool {
        self.is_any(&["utc", "gmt", "z"])
    }

    pub fn is_zone(self) -> bool {
        let is_abbreviation = |word: &str| word.len() <= 5 && word.bytes().all(|c| c.is_ascii_uppercase());
        self.is_utc() || matches!(self, Self::Word(word) if is_abbreviation(word))
    }

    /// Returns `true` for punctuation and words that only connect the parts of a date.
    pub fn is_filler(self) -> bool {
        matches!(self, Self::Mark(' ' | '.' | ',' | ';' | '-' | '/' | '\''))
            || self.is_any(&["at", "on", "and", "of", "t", "ad", "m", "st", "nd", "rd", "th"])
    }
}
