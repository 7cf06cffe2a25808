// Formatting of numbers and times. The console is in English.

/** none stands for a value that is not known. */
export const none = "–";

export const count = (n: number): string => n.toLocaleString("en");

export const plural = (n: number, noun: string): string => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

/** compact writes a count in at most four characters, such as 1.2K. */
export const compact = (n: number): string => n.toLocaleString("en", { notation: "compact" });

export const millis = (ms: number): string => `${Math.abs(ms) < 9.95 ? ms.toFixed(1) : count(Math.round(ms))}\u00a0ms`;

/** percent writes a share from 0 to 1 as a whole percentage. */
export const percent = (share: number): string => `${Math.round(share * 100)}%`;

/** loss writes a share of lost packets. It never rounds a loss down to zero. */
export function loss(share: number): string {
  if (share === 0) return "0%";
  return share < 0.001 ? "<0.1%" : `${(share * 100).toFixed(1)}%`;
}

export function bytes(n: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(n, 1)) / 3));
  return `${(n / 1000 ** power).toFixed(power === 0 ? 0 : 1)}\u00a0${["B", "kB", "MB", "GB", "TB"][power]}`;
}

/** duration writes a number of seconds in the largest unit that suits it. */
export function duration(seconds: number): string {
  const s = Math.max(0, Math.floor(seconds));
  if (s < 60) return `${s}\u00a0s`;
  if (s < 3600) return `${Math.floor(s / 60)}\u00a0min`;
  return s < 2 * 86_400 ? `${Math.floor(s / 3600)}\u00a0h` : `${count(Math.floor(s / 86_400))}\u00a0days`;
}

/** relative writes a time as its distance from now, which is in ms since the Unix epoch. */
export function relative(time: string, now: number): string {
  const seconds = (now - Date.parse(time)) / 1000;
  if (Math.abs(seconds) < 5) return "just now";
  return seconds > 0 ? `${duration(seconds)} ago` : `in ${duration(-seconds)}`;
}

const dateTime = new Intl.DateTimeFormat("en", {
  year: "numeric",
  month: "short",
  day: "numeric",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
  timeZoneName: "short",
});

/** absolute writes a time in the reader's time zone. */
export const absolute = (time: string): string => dateTime.format(new Date(time));

/** sentence capitalizes a message from a node and ends it with a period. */
export function sentence(message: string): string {
  return message.charAt(0).toUpperCase() + message.slice(1) + (/[.!?”]$/.test(message) ? "" : ".");
}
