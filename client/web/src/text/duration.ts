import { locale } from "./text.ts";

const units = [
  ["hour", 3600],
  ["minute", 60],
  ["second", 1],
] as const;

/** duration formats a positive number of seconds in words, such as "10 minutes" or "1 minute 30 seconds". */
export function duration(seconds: number): string {
  const parts: string[] = [];
  let rest = seconds;
  for (const [unit, size] of units) {
    if (rest >= size) parts.push(new Intl.NumberFormat(locale, { style: "unit", unit, unitDisplay: "long" }).format(Math.floor(rest / size)));
    rest %= size;
  }
  return parts.join(" ");
}

/** length formats the length of a recording, such as "45 seconds" or "1 hour 5 minutes". Unlike "10:02", it cannot be taken for a time of day. */
export function length(seconds: number): string {
  return duration(seconds < 60 ? Math.max(1, Math.round(seconds)) : 60 * Math.round(seconds / 60));
}
