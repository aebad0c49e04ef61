//! Decides which of a date's numbers are its year, month and day.

use super::PartialDate;

/// A number of a date, with what its spelling says about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// A year with its century.
    Year(u32),
    /// A month that was given by name.
    Month(u32),
    /// One or two digits.
    Short(u32),
}

use Field::{Month, Short, Year};

impl Field {
    pub fn of_digits(digits: &str) -> Option<Self> {
        let number = digits.parse().ok()?;
        Some(if digits.len() > 2 { Year(number) } else { Short(number) })
    }

    /// Returns the year, or `None` if the field can't be one. Two digits mean 1969 to 2068.
    fn year(self) -> Option<i32> {
        let year = match self {
            Year(year @ 1..=9999) => year,
            Short(year @ 0..=68) => 2000 + year,
            Short(year) => 1900 + year,
            Year(_) | Month(_) => return None,
        };
        i32::try_from(year).ok()
    }

    const fn must_be_year(self) -> bool {
        matches!(self, Year(_) | Short(32..))
    }
}

/// Returns the date that the fields name. Where their order is ambiguous, the month comes first, as in the US.
pub fn resolve(fields: &[Field]) -> Option<PartialDate> {
    let (year, month, day) = match *fields {
        [] => (None, None, None),
        [Month(month)] => (None, Some(month), None),
        [year] if year.must_be_year() => (Some(year), None, None),
        [Short(day)] => (None, None, Some(day)),
        [year, Month(month) | Short(month)] | [Month(month) | Short(month), year] if year.must_be_year() => {
            (Some(year), Some(month), None)
        }
        [Short(day), Month(month)] | [Month(month) | Short(month), Short(day)] => (None, Some(month), Some(day)),
        [first, second, third] => {
            let (year, month, day) = resolve_three([first, second, third])?;
            (Some(year), Some(month), Some(day))
        }
        _ => return None,
    };
    let year = match year {
        Some(field) => Some(field.year()?),
        None => None,
    };
    Some(PartialDate { year, month, day, ..PartialDate::default() })
}

fn resolve_three(fields: [Field; 3]) -> Option<(Field, u32, u32)> {
    Some(match fields {
        [year, Month(month) | Short(month), Short(day)]
        | [Month(month), year, Short(day)]
        | [Short(day), year, Month(month)]
            if year.must_be_year() =>
        {
            (year, month, day)
        }
        [year, Short(day), Month(month)]
        | [Short(day), Month(month), year]
        | [Short(day @ 13..), Short(month), year]
        | [Month(month) | Short(month), Short(day), year] => (year, month, day),
        _ => return None,
    })
}
