//! Dates in the formats of logs, mail and people: a day, a time and a zone, in any order.

use chrono::{FixedOffset, NaiveTime, Weekday};

use super::PartialDate;
use super::fields::{self, Field};
use super::tokens::Token::{Digits, Mark};
use super::tokens::{self, HalfDay, Token, Unit};

pub fn parse(text: &str) -> Option<PartialDate> {
    let tokens = tokens::split(text);
    let mut reader = Reader { rest: &tokens, ..Reader::default() };
    while let [token, rest @ ..] = reader.rest {
        reader.rest = rest;
        reader.read(*token)?;
    }
    let time = match reader.clock {
        Some(Clock { hour, minute, second, micros }) => {
            Some(NaiveTime::from_hms_micro_opt(hour, minute, second, micros)?)
        }
        None => None,
    };
    let date = PartialDate {
        weekday: reader.weekday,
        time,
        offset: reader.offset,
        has_ignored_zone: reader.has_zone_name && reader.offset.is_none(),
        ..fields::resolve(&reader.fields)?
    };
    (date != PartialDate::default()).then_some(date)
}

#[derive(Debug, Clone, Copy, Default)]
struct Clock {
    hour: u32,
    minute: u32,
    second: u32,
    micros: u32,
}

/// Collects the parts of a date. Its methods take tokens from `rest`, and return `None` if the text is not a date.
#[derive(Debug, Default)]
struct Reader<'a> {
    rest: &'a [Token<'a>],
    fields: Vec<Field>,
    weekday: Option<Weekday>,
    clock: Option<Clock>,
    offset: Option<FixedOffset>,
    has_zone_name: bool,
}

impl Reader<'_> {
    fn read(&mut self, token: Token) -> Option<()> {
        if let Some(month) = token.month() {
            return self.day_starting_with(Field::Month(month));
        }
        if let Some(half) = token.half_day() {
            return self.half_day(half);
        }
        match token {
            Digits(digits) => self.number(digits)?,
            Mark(sign @ ('+' | '-')) if self.clock.is_some() => self.offset(sign == '+')?,
            _ if token.weekday().is_some() => self.weekday = token.weekday(),
            _ if token.is_filler() => {}
            _ if token.is_zone() && (self.clock.is_some() || !self.fields.is_empty()) => self.zone(token)?,
            _ => return None,
        }
        Some(())
    }

    fn number(&mut self, digits: &str) -> Option<()> {
        let next = self.rest.iter().find(|token| **token != Mark(' '));
        match (digits.len(), self.rest) {
            (_, [Mark(':'), Digits(_), ..]) => self.clock_with_colons(digits),
            _ if next.is_some_and(|token| token.unit().is_some()) => self.clock_with_units(digits),
            (1 | 2, _) if next.is_some_and(|token| token.half_day().is_some()) => self.compact_clock(digits),
            (2 | 4, _) if self.fields.len() == 3 && self.clock.is_none() => self.compact_clock(digits),
            (6, rest) if !self.fields.is_empty() || matches!(rest, [Mark('.'), Digits(_), ..]) => {
                self.compact_clock(digits)
            }
            (6 | 8, _) => self.compact_day(digits),
            (12 | 14, _) => self.compact_day(&digits[..8]).and_then(|()| self.compact_clock(&digits[8..])),
            _ => self.day_starting_with(Field::of_digits(digits)?),
        }
    }

    /// Reads `yyyymmdd` or `yymmdd`. The latter's parts may be in another order.
    fn compact_day(&mut self, digits: &str) -> Option<()> {
        let (year, rest) = digits.split_at(digits.len() - 4);
        for part in [year, &rest[..2], &rest[2..]] {
            self.fields.push(Field::of_digits(part)?);
        }
        Some(())
    }

    /// Reads up to two more fields that one kind of separator joins to the first, as in `26-Dec-2026`.
    fn day_starting_with(&mut self, first: Field) -> Option<()> {
        self.fields.push(first);
        let Some(&separator @ Mark('-' | '/' | '.')) = self.rest.first() else { return Some(()) };
        for _ in 0..2 {
            let field = match *self.rest {
                [mark, Digits(digits), ..] if mark == separator => Field::of_digits(digits)?,
                [mark, word, ..] if mark == separator && word.month().is_some() => Field::Month(word.month()?),
                _ => break,
            };
            self.fields.push(field);
            self.rest = &self.rest[2..];
        }
        Some(())
    }

    /// Reads `h`, `hh`, `hhmm` or `hhmmss`.
    fn compact_clock(&mut self, digits: &str) -> Option<()> {
        let padded = format!("{digits:0>2}0000");
        let part = |at: usize| padded[at..at + 2].parse().ok();
        let micros = if digits.len() == 6 { self.fraction()? } else { 0 };
        self.clock = Some(Clock { hour: part(0)?, minute: part(2)?, second: part(4)?, micros });
        Some(())
    }

    fn clock_with_colons(&mut self, hour: &str) -> Option<()> {
        let mut clock =
            Clock { hour: hour.parse().ok()?, minute: self.after_colon()?.parse().ok()?, ..Clock::default() };
        if let Some(second) = self.after_colon() {
            (clock.second, clock.micros) = (second.parse().ok()?, self.fraction()?);
        }
        self.clock = Some(clock);
        Some(())
    }

    /// Reads `9h`, `32 minutes`, or `9h32`, where the last number has the next smaller unit.
    fn clock_with_units(&mut self, digits: &str) -> Option<()> {
        let at = self.rest.iter().position(|token| *token != Mark(' '))?;
        let unit = self.rest[at].unit()?;
        self.rest = &self.rest[at + 1..];
        self.set(unit, digits)?;
        if let [Digits(digits), rest @ ..] = self.rest
            && rest.first().is_none_or(|token| token.unit().is_none())
        {
            self.rest = rest;
            match unit {
                Unit::Hour => self.set(Unit::Minute, digits)?,
                Unit::Minute => self.set(Unit::Second, digits)?,
                Unit::Second => return None,
            }
        }
        Some(())
    }

    fn set(&mut self, unit: Unit, digits: &str) -> Option<()> {
        let clock = self.clock.get_or_insert_default();
        let part = match unit {
            Unit::Hour => &mut clock.hour,
            Unit::Minute => &mut clock.minute,
            Unit::Second => &mut clock.second,
        };
        *part = digits.parse().ok()?;
        Some(())
    }

    /// Returns the microseconds of a fraction of a second; 0 if none follows.
    fn fraction(&mut self) -> Option<u32> {
        let [Mark('.' | ','), Digits(digits), rest @ ..] = self.rest else { return Some(0) };
        self.rest = rest;
        format!("{digits:0<6.6}").parse().ok()
    }

    fn after_colon(&mut self) -> Option<&str> {
        let [Mark(':'), Digits(digits), rest @ ..] = self.rest else { return None };
        self.rest = rest;
        Some(digits)
    }

    fn half_day(&mut self, half: HalfDay) -> Option<()> {
        let clock = self.clock.as_mut().filter(|clock| clock.hour <= 12)?;
        clock.hour = clock.hour % 12 + if half == HalfDay::Pm { 12 } else { 0 };
        Some(())
    }

    /// Reads a zone's name. An offset that is attached to it counts westward, as in POSIX: `GMT+3` is `-03:00`.
    fn zone(&mut self, name: Token) -> Option<()> {
        self.has_zone_name = true;
        if let [Mark(sign @ ('+' | '-')), rest @ ..] = self.rest {
            self.rest = rest;
            return self.offset(*sign == '-');
        }
        if name.is_utc() && self.offset.is_none() {
            self.offset = FixedOffset::east_opt(0);
        }
        Some(())
    }

    /// Reads `h`, `hh`, `hhmm` or `hh:mm` after a sign, and a zone's name in parentheses that explains it.
    fn offset(&mut self, is_east: bool) -> Option<()> {
        let [Digits(digits), rest @ ..] = self.rest else { return None };
        self.rest = rest;
        let (hours, minutes) = match digits.len() {
            1 | 2 => (*digits, self.after_colon().unwrap_or("0")),
            4 => digits.split_at(2),
            _ => return None,
        };
        let seconds = i32::from(hours.parse::<u8>().ok()?) * 3600 + i32::from(minutes.parse::<u8>().ok()?) * 60;
        self.offset = Some(FixedOffset::east_opt(if is_east { seconds } else { -seconds })?);
        if let [Mark(' '), Mark('('), name, Mark(')'), rest @ ..] = self.rest
            && name.is_zone()
        {
            self.rest = rest;
        }
        Some(())
    }
}
