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
