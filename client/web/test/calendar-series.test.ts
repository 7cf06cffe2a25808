import assert from "node:assert/strict";
import { test } from "node:test";
import { calendarOf } from "../src/client/core/calendar.ts";
import { nextHour, suggestedStart } from "../src/client/core/repeat.ts";
import type { Repeat } from "../src/client/core/view.ts";

const now = Date.parse("2027-01-01T00:00:00Z");

function file(startsAt: string, repeat: Partial<Repeat>, at = now): string {
  const schedule: Repeat = { rule: "weekly", timeZone: "Europe/Berlin", localTime: "2027-03-23T19:00:00", host: "ada", ...repeat };
  const room = { id: "one", title: "Tides", description: "", url: "https://example.org/r/one", seq: 2 };
  return calendarOf({ ...room, startsAt, series: "s1", repeat: schedule }, at).replaceAll("\r\n", "\n");
}

function includes(text: string, ...parts: string[]): void {
  for (const part of parts) assert.ok(text.includes(part), `${part} is missing from\n${text}`);
}

void test("a series is one event with a rule and its time zone", () => {
  const text = file("2027-03-23T18:00:00Z", {});
  includes(
    text,
    "UID:s1@rotunda\n",
    "DTSTART;TZID=Europe/Berlin:20270323T190000\nDURATION:PT1H\nRRULE:FREQ=WEEKLY\n",
    "BEGIN:DAYLIGHT\nDTSTART:20270328T020000\nTZOFFSETFROM:+0100\nTZOFFSETTO:+0200\n",
    "BEGIN:STANDARD\nDTSTART:20271031T030000\nTZOFFSETFROM:+0200\nTZOFFSETTO:+0100\n",
  );
  assert.equal(text.match(/BEGIN:VEVENT/g)?.length, 1);
  includes(file("2027-03-23T21:30:00Z", { timeZone: "America/St_Johns" }), "TZOFFSETTO:-0230\n", "TZOFFSETTO:-0330\n");
  includes(file("2027-03-23T19:00:00Z", { timeZone: "UTC" }), "TZOFFSETTO:+0000\n");
});

void test("only a moved occurrence is overridden", () => {
  includes(file("2027-03-25T09:00:00Z", {}), "RECURRENCE-ID;TZID=Europe/Berlin:20270323T190000\nDTSTART:20270325T090000Z\n");
  assert.ok(!file("2027-03-28T01:30:00Z", { localTime: "2027-03-28T02:30:00" }).includes("RECURRENCE-ID")); // a nonexistent local time
});

void test("a move excludes the occurrences that it has passed", () => {
  const excluded = (startsAt: string, repeat: Partial<Repeat> = {}) =>
    [...file(startsAt, repeat).matchAll(/EXDATE;TZID=Europe\/Berlin:(.*)/g)].map((m) => m[1]);
  assert.deepEqual(excluded("2027-03-30T16:59:00Z"), []);
  assert.deepEqual(excluded("2027-03-30T17:00:00Z"), ["20270330T190000"]); // after the change to summer time
  assert.deepEqual(excluded("2027-04-08T09:00:00Z"), ["20270330T190000", "20270406T190000"]);
  const monthly = { rule: "monthly", day: 31, localTime: "2027-01-31T19:00:00" } as const;
  assert.deepEqual(excluded("2027-04-01T09:00:00Z", monthly), ["20270228T190000", "20270331T190000"]);
});

void test("rules cover every interval and short months", () => {
  const rule = (repeat: Partial<Repeat>) => /RRULE:(.*)/.exec(file("2027-03-23T18:00:00Z", repeat))?.[1];
  assert.equal(rule({ rule: "daily" }), "FREQ=DAILY");
  assert.equal(rule({ rule: "biweekly" }), "FREQ=WEEKLY;INTERVAL=2");
  assert.equal(rule({ rule: "monthly", day: 23 }), "FREQ=MONTHLY;BYMONTHDAY=23");
  const late = file("2027-03-29T17:00:00Z", { rule: "monthly", day: 29, localTime: "2027-03-29T19:00:00" });
  includes(late, "BYMONTHDAY=29\nRDATE;TZID=Europe/Berlin:20290228T190000\n"); // 2028 is a leap year
  assert.equal(rule({ rule: "monthly", day: 31 }), "FREQ=MONTHLY;BYMONTHDAY=-1");
});

void test("a later file of a series replaces an earlier one", () => {
  const sequence = (at: number) => Number(/SEQUENCE:(\d+)/.exec(file("2027-03-23T18:00:00Z", {}, at))?.[1]);
  assert.ok(sequence(now + 60_000) > sequence(now));
});

void test("the suggested start is the next matching weekday in the future", () => {
  const previous = new Date(2027, 2, 9, 19).getTime();
  assert.equal(suggestedStart(previous, previous + 3_600_000), new Date(2027, 2, 16, 19).getTime());
  assert.equal(suggestedStart(previous, new Date(2027, 2, 24).getTime()), new Date(2027, 2, 30, 19).getTime());
});

test("the form suggests a full hour that is at least half an hour away", () => {
  const local = (hour: number, minute: number) => new Date(2027, 0, 4, hour, minute).getTime();
  assert.equal(nextHour(local(18, 30)), local(19, 0));
  assert.equal(nextHour(local(18, 31)), local(20, 0));
  assert.equal(nextHour(local(23, 45)), local(25, 0));
});
