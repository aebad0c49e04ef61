/** Every time on the page is written by these functions. Times are milliseconds since 1970. */
import { toJson } from "../api/json.ts";

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** `850 ms`, `12.4 s`, `3 min 20 s`, `2 h 5 min`, `3 d 4 h`. */
export function duration(ms: number): string {
  const span = Math.max(0, ms);
  if (span < SECOND) return `${Math.round(span)} ms`;
  if (span < 59_950) return `${(span / SECOND).toFixed(1)} s`;
  const two = (big: number, bigName: string, small: number, smallName: string): string => {
    const whole = Math.floor(span / big);
    const rest = Math.floor((span - whole * big) / small);
    return rest > 0 ? `${whole} ${bigName} ${rest} ${smallName}` : `${whole} ${bigName}`;
  };
  if (span < MINUTE) return "1 min";
  if (span < HOUR) return two(MINUTE, "min", SECOND, "s");
  if (span < DAY) return two(HOUR, "h", MINUTE, "min");
  return two(DAY, "d", HOUR, "h");
}

function formatter(options: Intl.DateTimeFormatOptions, zone: string): Intl.DateTimeFormat {
  const key = `${zone} ${toJson(options)}`;
  let known = formatters.get(key);
  if (!known) {
    known = new Intl.DateTimeFormat("en-CA", { ...options, timeZone: zone, hourCycle: "h23" });
    formatters.set(key, known);
  }
  return known;
}
const formatters = new Map<string, Intl.DateTimeFormat>();

/** `2026-12-24`, in the zone. */
export function date(at: number, zone: string): string {
  return formatter({ year: "numeric", month: "2-digit", day: "2-digit" }, zone).format(at);
}

/** `14:02:11`, in the zone. */
export function clock(at: number, zone: string): string {
  return formatter({ hour: "2-digit", minute: "2-digit", second: "2-digit" }, zone).format(at);
}

/** `14:02:11.042`, in the zone. */
export function clockWithMillis(at: number, zone: string): string {
  return `${clock(at, zone)}.${String(new Date(at).getUTCMilliseconds()).padStart(3, "0")}`;
}

/** `14:02:11` on the present day, otherwise `2026-12-24 14:02`. */
export function moment(at: number, now: number, zone: string): string {
  const day = date(at, zone);
  const time = clock(at, zone);
  return day === date(now, zone) ? time : `${day} ${time.slice(0, 5)}`;
}

/** How long ago within the last hour, the time of day within the last day, otherwise the date. The same for the future. */
export function ago(at: number, now: number, zone: string): string {
  const past = now - at;
  if (past < -5 * SECOND) return ahead(at, now, zone);
  if (past < 5 * SECOND) return "just now";
  if (past < MINUTE) return `${Math.floor(past / SECOND)} s ago`;
  if (past < HOUR) return `${Math.floor(past / MINUTE)} min ago`;
  if (date(at, zone) === date(now, zone)) return clock(at, zone).slice(0, 5);
  if (past < DAY) return `yesterday ${clock(at, zone).slice(0, 5)}`;
  return date(at, zone);
}

/** `in 40 s`, `in 5 min`, `14:02`, `tomorrow 14:02`, `2026-12-24 14:02`. */
function ahead(at: number, now: number, zone: string): string {
  const left = at - now;
  if (left < MINUTE) return `in ${Math.ceil(left / SECOND)} s`;
  if (left < HOUR) return `in ${Math.floor(left / MINUTE)} min`;
  const time = clock(at, zone).slice(0, 5);
  if (date(at, zone) === date(now, zone)) return time;
  return date(at, zone) === date(now + DAY, zone) ? `tomorrow ${time}` : moment(at, now, zone);
}

/** `14:02 UTC, in 5 min`, `03:00 Europe/Berlin, in 9 h`, and beyond a day `2026-12-24 14:02 UTC`. */
export function zoned(at: number, now: number, zone: string): string {
  const [left, time] = [at - now, `${clock(at, zone).slice(0, 5)} ${zone}`];
  if (left >= DAY) return `${date(at, zone)} ${time}`;
  if (left <= 0) return `${time}, due now`;
  return `${time}, ${left < HOUR ? ahead(at, now, zone) : `in ${Math.round(left / HOUR)} h`}`;
}

/** The exact time in the zone and in UTC, for tooltips and for copying. */
export function exact(at: number, zone: string): string {
  const utc = new Date(at).toISOString();
  return zone === "UTC" ? utc : `${date(at, zone)} ${clockWithMillis(at, zone)} ${zone} (${utc})`;
}

/** `M` is missing, because it is a month in other programs. */
const UNITS: [RegExp, number][] = [
  [/^(ms|msecs?|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, SECOND],
  [/^m$/, MINUTE],
  [/^(mins?|minutes?)$/i, MINUTE],
  [/^(h|hrs?|hours?)$/i, HOUR],
  [/^(d|days?)$/i, DAY],
  [/^(w|weeks?)$/i, 7 * DAY],
];
const MAX_SPAN = 5000 * 365 * DAY;

/** Parses the durations that the server reads: `90s`, `1h30m`, `15 min`, `1.5h`, `PT15M`; `null` if it is none. */
export function parseSpan(text: string): number | null {
  const iso = /^P((?:[\d.]+[WD])*)(?:T((?:[\d.]+[HMS])+))?$/i.exec(text.trim());
  const plain = iso ? `${iso[1]}${iso[2] ?? ""}`.toLowerCase() : text.trim();
  let span = 0;
  const rest = plain.replace(/([\d.]+)\s*([a-z]+)\s*/gi, (_, number: string, name: string) => {
    span += Number(number) * (UNITS.find(([names]) => names.test(name))?.[1] ?? Number.NaN);
    return "";
  });
  return plain !== "" && rest === "" && span <= MAX_SPAN ? Math.round(span) : null;
}

/** Returns the time that an address has: that of a span before now, or an absolute one. */
export function timeOf(text: string | undefined, now: number): number | null {
  if (!text) return null;
  const span = parseSpan(text);
  const at = span === null ? Date.parse(text) : now - span;
  return Number.isNaN(at) ? null : at;
}

/** `2026-12-24T14:02`, in the zone, as fields for times have it. */
export function localTime(at: number, zone: string): string {
  return `${date(at, zone)}T${clock(at, zone).slice(0, 5)}`;
}

/** Returns when clocks in the zone show a time such as `2026-12-24T14:02`; `null` if it is no time. */
export function parseLocalTime(text: string, zone: string): number | null {
  const wanted = Date.parse(`${text}Z`);
  if (Number.isNaN(wanted)) return null;
  const shownAt = (at: number): number => Date.parse(`${date(at, zone)}T${clock(at, zone)}Z`);
  // The zone may have another offset then than at the first guess.
  const guess = 2 * wanted - shownAt(wanted);
  return guess + wanted - shownAt(guess);
}
