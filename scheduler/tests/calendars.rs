//! The times of windows and crontab lines.

use model::Timestamp;
use model::time::window::Window;
use model::trigger::timer::{CRON, Schedule, check, warning};
use serde_json::{Value, json};

use crate::common::object;

fn utc(time: &str) -> Timestamp {
    Timestamp::parse_lenient(&format!("{}:00Z", time.replace(' ', "T"))).unwrap()
}

/// Checks pairs of a time and the next opening, which is empty if the window is open.
#[track_caller]
fn assert_openings(parameters: Value, cases: &[(&str, &str)]) {
    let window = Window::parse(&object(parameters)).unwrap();
    for (time, opening) in cases {
        assert_eq!(window.closed_until(utc(time)), (!opening.is_empty()).then(|| utc(opening)), "at {time}");
    }
}

fn in_berlin(from: &str, to: &str) -> Value {
    json!({"timezone": "Europe/Berlin", "allow": [{"from": from, "to": to}]})
}

#[test]
fn period_belongs_to_the_day_on_which_it_begins() {
    let weekend = json!({"timezone": "UTC", "allow": [{"days": ["sat", "sun"], "from": "22:00", "to": "04:00"}]});
    let cases = [
        ("2027-01-02 03:00", "2027-01-02 22:00"),
        ("2027-01-02 22:00", ""),
        ("2027-01-04 03:59", ""),
        ("2027-01-04 04:00", "2027-01-09 22:00"),
    ];
    assert_openings(weekend, &cases);
}

#[test]
fn exceptions_close_whole_local_days() {
    let mut nights = in_berlin("22:00", "04:00");
    nights["except"] = json!(["2027-01-01", {"from": "2027-02-01", "to": "2027-06-30"}, "2027-07-01"]);
    let cases =
        [("2026-12-31 22:59", ""), ("2026-12-31 23:00", "2027-01-01 23:00"), ("2027-02-01 12:00", "2027-07-01 22:00")];
    assert_openings(nights, &cases);
}

#[test]
fn window_follows_clocks_that_go_forward() {
    // At 01:00 UTC on 28 March, 02:00 becomes 03:00.
    assert_openings(in_berlin("22:00", "04:00"), &[("2027-03-28 01:59", ""), ("2027-03-28 02:00", "2027-03-28 20:00")]);
    assert_openings(in_berlin("02:30", "04:00"), &[("2027-03-27 12:00", "2027-03-28 01:00")]);
    assert_openings(in_berlin("02:00", "03:00"), &[("2027-03-27 12:00", "2027-03-29 00:00")]);
}

#[test]
fn window_follows_clocks_that_go_back() {
    // At 01:00 UTC on 31 October, 03:00 becomes 02:00.
    assert_openings(in_berlin("22:00", "04:00"), &[("2027-10-31 02:59", ""), ("2027-10-31 03:00", "2027-10-31 21:00")]);
    let twice = [("2027-10-30 12:00", "2027-10-31 00:15"), ("2027-10-31 00:45", "2027-10-31 01:15")];
    assert_openings(in_berlin("02:15", "02:45"), &twice);
}

#[test]
fn invalid_window_names_its_field() {
    for (name, value, field) in [
        ("timezone", json!("Berlin"), "timezone"),
        ("allow", json!([]), "allow"),
        ("allow", json!([{"day": ["sat"]}]), "allow[0]"),
        ("allow", json!([{}, {"days": ["sat", "son"]}]), "allow[1].days[1]"),
        ("allow", json!([{"from": 1320}]), "allow[0].from"),
        ("allow", json!([{"from": "04:00", "to": "04:00"}]), "allow[0].to"),
        ("except", json!(["2027-02-30"]), "except[0]"),
        ("except", json!([{"from": "2027-02-02", "to": "2027-02-01"}]), "except[0].to"),
    ] {
        let mut parameters = in_berlin("22:00", "24:00");
        parameters[name] = value;
        assert_eq!(Window::parse(&object(parameters)).unwrap_err().field, field);
    }
}

#[test]
fn reversed_ranges_and_impossible_dates_match_nothing() {
    for (line, advice) in [
        ("0 0 31 2 *", None),
        ("0 0 31 4,6 *", Some("none of its months has that day.")),
        ("0 22-2 * * *", Some("never fires. To wrap around, write 22-23,0-2.")),
        ("50-10/5 * * * *", Some("list the values.")),
        ("0 0 20-10 * *", Some("write 20-31,1-10.")),
        ("0 0 * nov-feb *", Some("write 11-12,1-2.")),
        ("0 0 * * fri-mon", Some("write 5-7,0-1.")),
    ] {
        let (parameters, now) = (object(json!({"crontab": line})), utc("2027-01-01 00:00"));
        let schedule = Schedule::parse(CRON, &parameters, now).unwrap();
        assert_eq!((schedule.next_after(now), schedule.describe().as_str()), (None, "never"), "{line}");
        let found = warning(CRON, &parameters);
        assert_eq!(found.is_some(), advice.is_some(), "{line}");
        assert!(found.unwrap_or_default().ends_with(advice.unwrap_or_default()), "{line}");
    }
    for line in ["0 25-2 * * *", "0 22-2/0 * * *", "0 0 5-0 * *"] {
        assert!(check(CRON, &object(json!({"crontab": line}))).is_err(), "{line}");
    }
    assert!(check(CRON, &object(json!({"hour": "22-2"}))).is_err());
}

#[test]
fn crontab_lines_mean_what_they_do_in_cron() {
    for (line, ticks) in [
        ("30 8 * * 1-5", ["01-01 08:30", "01-04 08:30"]),
        ("*/20 * * * *", ["01-01 00:20", "01-01 00:40"]),
        ("*/60 * * * *", ["01-01 01:00", "01-01 02:00"]),
        ("0 */24 * * *", ["01-02 00:00", "01-03 00:00"]),
        ("5-10/30,50/15 * * */12 *", ["01-01 00:05", "01-01 00:50"]),
        ("0 0 */31 * mon-fri/9", ["02-01 00:00", "03-01 00:00"]),
        ("0 0 * * 7", ["01-03 00:00", "01-10 00:00"]),
        ("0 0 * * sun-sun", ["01-03 00:00", "01-10 00:00"]),
        ("0 22-2,6 * * *", ["01-01 06:00", "01-02 06:00"]),
        ("0 0 20-10 * fri", ["01-08 00:00", "01-15 00:00"]),
        ("0 0 1 * 6-1", ["02-01 00:00", "03-01 00:00"]),
        ("@weekly", ["01-03 00:00", "01-10 00:00"]),
        ("0 0 * * SAT-SUN", ["01-02 00:00", "01-03 00:00"]),
        ("0 0 1 feb-dec/3 *", ["02-01 00:00", "05-01 00:00"]),
        ("0 0 13 * fri", ["01-08 00:00", "01-13 00:00"]),
        ("0 0 */2 * fri", ["01-15 00:00", "01-29 00:00"]),
    ] {
        let mut time = utc("2027-01-01 00:00");
        let schedule = Schedule::parse(CRON, &object(json!({"crontab": line, "timezone": "UTC"})), time).unwrap();
        for tick in ticks {
            time = schedule.next_after(time).unwrap();
            assert_eq!(time, utc(&format!("2027-{tick}")), "{line}");
        }
    }
    let lines = ["0 0 * *", "@reboot", "*/0 * * * *", "60 * * * *", "0 0 * * 8"].map(|line| json!({"crontab": line}));
    for parameters in lines.into_iter().chain([json!({"crontab": "@daily", "hour": 3})]) {
        assert!(check(CRON, &object(parameters)).unwrap_err().to_string().starts_with("crontab"));
    }
    for (line, day) in [("0 0 L * *", "last"), ("0 0 * * 2#2", "2nd tue"), ("0 0 ? * FRIL", "last fri")] {
        let error = check(CRON, &object(json!({"crontab": line}))).unwrap_err().to_string();
        assert!(error.ends_with(&format!("day: \"{day}\"")), "{error}");
        check(CRON, &object(json!({"day": day}))).unwrap();
    }
    assert_eq!(["*/59 * * * *", "*/60 * * * *"].map(model::trigger::timer::has_long_step), [false, true]);
}
