//! The times of the week at which nodes may be updated and rebooted.

use std::fmt;

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const DAY_MINUTES: i64 = 24 * 60;

/// A period that comes back on some days of each week, such as `Sat,Sun 22:00-04:00 +03:00`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Window {
    text: String,
    /// Whether the window opens on each day, from Monday on.
    days: [bool; 7],
    /// When the window opens, in minutes after midnight.
    opens: i64,
    /// For how many minutes it stays open.
    lasts: i64,
    /// By how many minutes its clock is ahead of UTC.
    offset: i64,
}

impl Window {
    /// Reads `DAYS FROM-TO ZONE`. Without days, the window opens daily.
    pub fn parse(text: &str) -> Option<Self> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let [days @ .., times, zone] = &words[..] else { return None };
        let (opens, closes) = times.split_once('-')?;
        let (opens, closes) = (minutes(opens).filter(|opens| *opens < DAY_MINUTES)?, minutes(closes)?);
        let offset = match zone.split_at_checked(1)? {
            ("U", "TC") => 0,
            ("+", offset) => minutes(offset)?,
            ("-", offset) => -minutes(offset)?,
            _ => return None,
        };
        let lasts = if closes < opens { closes + DAY_MINUTES - opens } else { closes - opens };
        let days = if days.is_empty() { [true; 7] } else { named_days(&days.concat())? };
        (lasts > 0 && offset.abs() <= 14 * 60).then(|| Self { text: words.join(" "), days, opens, lasts, offset })
    }

    /// Whether the window is open at this time, in seconds since 1970.
    pub fn is_open(&self, now: i64) -> bool {
        let since_opening = now.div_euclid(60) + self.offset - self.opens;
        // The first day of 1970 was a Thursday.
        let day = usize::try_from((since_opening.div_euclid(DAY_MINUTES) + 3).rem_euclid(7)).unwrap_or_default();
        self.days[day] && since_opening.rem_euclid(DAY_MINUTES) < self.lasts
    }
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Reads `HH:MM`, up to `24:00`.
fn minutes(text: &str) -> Option<i64> {
    let number = |part: &str| part.parse::<i64>().ok().filter(|_| part.len() == 2 && !part.starts_with(['+', '-']));
    let (hours, minutes) = text.split_once(':')?;
    Some(number(hours)? * 60 + number(minutes).filter(|minutes| *minutes < 60)?).filter(|all| *all <= DAY_MINUTES)
}

/// Reads a list of days and ranges, such as `Wed,Fri-Mon`.
fn named_days(text: &str) -> Option<[bool; 7]> {
    let number = |name: &str| DAYS.iter().position(|day| day.eq_ignore_ascii_case(name));
    let mut days = [false; 7];
    for range in text.split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let (first, last) = (number(first)?, number(last)?);
        (first..=first + (last + 7 - first) % 7).for_each(|day| days[day % 7] = true);
    }
    Some(days)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Saturday, 26 December 2026, 00:00 UTC.
    const SATURDAY: i64 = 1_798_243_200;

    /// The hours from that moment on, for a week, at which the window is open.
    fn open_hours(text: &str) -> Vec<i64> {
        let window = Window::parse(text).unwrap();
        (0..7 * 24).filter(|hour| window.is_open(SATURDAY + hour * 3600)).collect()
    }

    #[test]
    fn a_window_belongs_to_the_day_on_which_it_opens() {
        assert_eq!(open_hours("Sat 02:00-05:00 UTC"), [2, 3, 4]);
        assert_eq!(open_hours("Fri, Sat 23:00-01:00 UTC"), [0, 23, 24, 167]);
        assert_eq!(open_hours("Sun-Mon 01:00-02:00 +03:00"), [22, 46]);
        assert_eq!(open_hours("Sat 23:00-24:00 -01:00"), [24]);
        assert_eq!(open_hours("00:00-24:00 UTC").len(), 7 * 24);
    }

    #[test]
    fn a_window_needs_two_different_times_and_a_zone() {
        let wrong = [
            "",
            "Sat 02:00-05:00",
            "Sat UTC",
            "Sat 2-5 UTC",
            "Sa 02:00-05:00 UTC",
            "02:00-02:00 UTC",
            "02:60-05:00 UTC",
            "24:00-05:00 UTC",
            "02:00-05:00 +15:00",
            "02:00-05:00 Europe/Moscow",
            "02:00-05:00 é",
        ];
        for text in wrong {
            assert_eq!(Window::parse(text), None, "{text}");
        }
    }
}
