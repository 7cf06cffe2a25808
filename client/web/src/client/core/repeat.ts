import type { Repeat, RepeatRule } from "./view.ts";

export const repeatRules: readonly RepeatRule[] = ["daily", "weekly", "biweekly", "monthly"];

/** suggestedStart returns the first future time that has the same local weekday and time of day as previous. */
export function suggestedStart(previous: number, now: number): number {
  const start = new Date(previous);
  do start.setDate(start.getDate() + 7);
  while (start.getTime() <= now);
  return start.getTime();
}

/** nextHour returns the first full hour of local time that is at least half an hour away. */
export function nextHour(now: number): number {
  return new Date(now + 90 * 60_000 - 1).setMinutes(0, 0, 0);
}

/** utcOffsets returns a function that gives a time zone's offset from UTC at an instant. Both are in milliseconds. */
export function utcOffsets(timeZone: string): (time: number) => number {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  return (time) => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(time)) ?? [];
    return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  };
}

/** An occurrence of a series. wall is its local time, counted as if that were UTC. */
export interface Occurrence {
  wall: number;
  start: number;
}

/** occurrencesUntil lists the regular occurrences after the current one that start no later than end. */
export function occurrencesUntil({ rule, timeZone, localTime, day: date = 1 }: Repeat, end: number): Occurrence[] {
  const offsetAt = utcOffsets(timeZone);
  const first = new Date(`${localTime}Z`);
  const found: Occurrence[] = [];
  for (let n = 1; ; n++) {
    const inMonth = (months: number, of: number) => Date.UTC(first.getUTCFullYear(), first.getUTCMonth() + months, of) + (+first % day);
    const wall = rule === "monthly" ? Math.min(inMonth(n, date), inMonth(n + 1, 0)) : +first + n * day * { daily: 1, weekly: 7, biweekly: 14 }[rule];
    // As on the nodes, a repeated local time means its first occurrence, and a nonexistent one has the earlier offset.
    const [before, after] = [offsetAt(wall - day), offsetAt(wall + day)];
    const start = wall - (offsetAt(wall - before) !== before && offsetAt(wall - after) === after ? after : before);
    if (!(start <= end)) return found;
    found.push({ wall, start });
  }
}

/** A change of a time zone's offset from UTC. */
export interface Transition {
  at: number;
  from: number;
  to: number;
}

const minute = 60_000;
const day = 24 * 60 * minute;
const week = 7 * day;

/** transitions lists the offset changes between two instants, which must be whole minutes. It assumes at most one change a week. */
export function transitions(offsetAt: (time: number) => number, start: number, end: number): Transition[] {
  const found: Transition[] = [];
  for (let time = start; time < end; time += week) {
    const [from, to] = [offsetAt(time), offsetAt(time + week)];
    if (from === to) continue;
    let [low, high] = [time, time + week];
    while (high - low > minute) {
      const middle = low + Math.floor((high - low) / minute / 2) * minute;
      if (offsetAt(middle) === from) low = middle;
      else high = middle;
    }
    found.push({ at: high, from, to });
  }
  return found;
}
