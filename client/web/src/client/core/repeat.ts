import type { RepeatRule } from "./view.ts";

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

/** A change of a time zone's offset from UTC. */
export interface Transition {
  at: number;
  from: number;
  to: number;
}

const minute = 60_000;
const week = 7 * 24 * 60 * minute;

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
