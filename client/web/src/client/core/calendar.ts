import { occurrencesUntil, transitions, utcOffsets } from "./repeat.ts";
import type { Repeat } from "./view.ts";

/** The fields of a scheduled room that a calendar needs. */
export interface Appointment {
  id: string;
  title: string;
  description: string;
  url: string;
  startsAt: string;
  seq: number; // the room's, which grows with every change
  repeat?: Repeat;
  series?: string;
}

const minute = 60_000;
/** Rooms have no planned end, so events last an hour. */
const hour = 60 * minute;
const day = 24 * hour;
/** How far ahead a file lists time zone transitions and additional dates. */
const horizon = 10 * 365 * day;

/**
 * calendarOf returns an iCalendar file (RFC 5545) with a reminder ten minutes before the start. A room or series always has the same
 * UID, and a later file has a higher SEQUENCE, so a calendar updates the event instead of adding another.
 */
export function calendarOf(appointment: Appointment, now: number): string {
  const start = Date.parse(appointment.startsAt);
  const once = [`DTSTART:${stamp(start)}`, `DTEND:${stamp(start + hour)}`];
  const { repeat, series } = appointment;
  const events = repeat && series ? seriesOf(appointment, repeat, once, now) : eventOf(appointment, once, now);
  const lines = ["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Rotunda//Rooms//EN", "METHOD:PUBLISH", ...events, "END:VCALENDAR"];
  return lines.map(folded).join("\r\n") + "\r\n";
}

function eventOf(appointment: Appointment, times: string[], now: number): string[] {
  // Each occurrence restarts its sequence numbers, so a series uses the minute of the download instead.
  const sequence = appointment.series ? now / minute : appointment.seq;
  return [
    "BEGIN:VEVENT",
    `UID:${appointment.series ?? appointment.id}@rotunda`,
    `SEQUENCE:${Math.max(0, Math.floor(sequence))}`,
    `DTSTAMP:${stamp(now)}`,
    ...times,
    `SUMMARY:${escaped(appointment.title)}`,
    `DESCRIPTION:${escaped([appointment.description, appointment.url].filter(Boolean).join("\n\n"))}`,
    `URL:${appointment.url}`,
    "BEGIN:VALARM",
    "ACTION:DISPLAY",
    `DESCRIPTION:${escaped(appointment.title)}`,
    "TRIGGER:-PT10M",
    "END:VALARM",
    "END:VEVENT",
  ];
}

/**
 * seriesOf returns the time zone and the recurring event. If this occurrence was moved, a second event overrides it with the times in moved,
 * and the occurrences that it has passed are excluded.
 */
function seriesOf(appointment: Appointment, repeat: Repeat, moved: string[], now: number): string[] {
  const offsetAt = utcOffsets(repeat.timeZone);
  const wall = Date.parse(`${repeat.localTime}Z`);
  const regular = `TZID=${repeat.timeZone}:${localStamp(wall)}`;
  const start = Date.parse(appointment.startsAt);
  const onTime = [wall - day, start].some((time) => start + offsetAt(time) === wall); // the first offset applies to a nonexistent local time
  const skipped = occurrencesUntil(repeat, start).map((each) => `EXDATE;TZID=${repeat.timeZone}:${localStamp(each.wall)}`);
  return [
    ...zoneOf(repeat.timeZone, offsetAt, Math.floor(wall / day - 2) * day),
    ...eventOf(appointment, [`DTSTART;${regular}`, "DURATION:PT1H", `RRULE:${ruleOf(repeat)}`, ...februaries(repeat, wall), ...skipped], now),
    ...(onTime ? [] : eventOf(appointment, [`RECURRENCE-ID;${regular}`, ...moved], now)),
  ];
}

/** ruleOf returns the RRULE value. */
function ruleOf({ rule, day: date = 1 }: Repeat): string {
  if (rule === "monthly") return `FREQ=MONTHLY;BYMONTHDAY=${date === 31 ? -1 : date}`;
  return { daily: "FREQ=DAILY", weekly: "FREQ=WEEKLY", biweekly: "FREQ=WEEKLY;INTERVAL=2" }[rule];
}

/**
 * februaries lists the last day of each February that a monthly rule for the 29th or 30th skips. BYSETPOS could express this in
 * the rule, but some calendars ignore it and show several events a month.
 */
function februaries({ day: date, timeZone }: Repeat, wall: number): string[] {
  if (date !== 29 && date !== 30) return [];
  const lines: string[] = [];
  for (let year = new Date(wall).getUTCFullYear(); ; year++) {
    const last = Date.UTC(year, 2, 0) + (wall % day);
    if (last > wall + horizon) return lines;
    if (last >= wall && new Date(last).getUTCDate() < date) lines.push(`RDATE;TZID=${timeZone}:${localStamp(last)}`);
  }
}

/** zoneOf returns the VTIMEZONE component that RFC 5545 §3.6.5 requires for every TZID, valid from start on. */
function zoneOf(timeZone: string, offsetAt: (time: number) => number, start: number): string[] {
  const changes = transitions(offsetAt, start, start + horizon);
  const initial = { at: start, from: offsetAt(start), to: offsetAt(start) };
  const standard = Math.min(initial.to, ...changes.map(({ to }) => to));
  const observances = [initial, ...changes].flatMap(({ at, from, to }) => {
    const kind = to > standard ? "DAYLIGHT" : "STANDARD";
    return [`BEGIN:${kind}`, `DTSTART:${localStamp(at + from)}`, `TZOFFSETFROM:${offsetStamp(from)}`, `TZOFFSETTO:${offsetStamp(to)}`, `END:${kind}`];
  });
  return ["BEGIN:VTIMEZONE", `TZID:${timeZone}`, ...observances, "END:VTIMEZONE"];
}

function localStamp(wall: number): string {
  return stamp(wall).slice(0, -1);
}

function offsetStamp(offset: number): string {
  return (offset < 0 ? "-" : "+") + stamp(Math.abs(offset)).slice(9, 13);
}

function stamp(time: number): string {
  return new Date(time).toISOString().replaceAll(/[-:]|\.\d+/g, "");
}

/** escaped is a TEXT value (RFC 5545 §3.3.11): no line of somebody's title becomes a line of the file. */
function escaped(text: string): string {
  return text
    .replaceAll(/[\\;,]/g, (sign) => `\\${sign}`)
    .replaceAll(/\r\n|\n|\r/g, "\\n")
    .replaceAll(/\p{Cc}/gu, "");
}

/** folded breaks a line after at most 75 octets, between characters (§3.1). */
function folded(line: string): string {
  const encoder = new TextEncoder();
  let out = "";
  let octets = 0;
  for (const character of line) {
    const size = encoder.encode(character).length;
    if (octets + size > 75) {
      out += "\r\n ";
      octets = 1;
    }
    out += character;
    octets += size;
  }
  return out;
}
