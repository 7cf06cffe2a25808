import { Store } from "../core/store.ts";
import { whenCleared } from "./storage.ts";

/** A report that this browser sent and whose answer the user has not seen. */
export interface SentReport {
  id: string;
  room: string;
  at: number; // when it was sent, in ms since the epoch
}

const key = "rotunda.reports";
/** Nodes keep a report for 90 days. */
const keptMs = 90 * 86_400_000;

function load(): SentReport[] {
  try {
    return (JSON.parse(localStorage.getItem(key) ?? "[]") as SentReport[]).filter(({ at }) => Date.now() - at < keptMs);
  } catch {
    return [];
  }
}

/** sentReports holds the reports that await an answer, across visits. */
export const sentReports = new Store<{ reports: readonly SentReport[] }>({ reports: load() });
whenCleared.add(() => sentReports.set({ reports: [] }));

/** updateSentReports changes the list. It includes reports that other tabs have stored. */
export function updateSentReports(change: (reports: readonly SentReport[]) => readonly SentReport[]): void {
  const reports = change([...new Map([...load(), ...sentReports.value.reports].map((each) => [each.id, each])).values()]);
  sentReports.set({ reports });
  try {
    localStorage.setItem(key, JSON.stringify(reports));
  } catch {
    // without storage, the answer is shown only if it comes before the page closes
  }
}
