import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { OwnReport } from "../../client/core/api.ts";
import type { SentReport } from "../../client/room/reports.ts";
import { updateSentReports } from "../../client/room/reports.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "./hooks.ts";

/** The first and the longest interval between checks for an answer, in ms. */
const firstMs = 2_000;
const longestMs = 60_000;

/** ReportAnswer shows the operator's answer to one of the user's reports until the user dismisses it. */
export function ReportAnswer({ reports }: { reports: readonly SentReport[] }): JSX.Element | null {
  const app = useApp();
  const { identity } = useStore(app.state);
  const [answered, setAnswered] = useState<OwnReport | null>(null);

  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let stopped = false;
    const check = async (wait: number): Promise<void> => {
      // A personal link is valid for one room, so the reports may belong to several identities.
      const rooms = new Map(reports.map(({ room }) => [app.identityIn(room)?.token, room]));
      rooms.delete(undefined);
      const lists = await Promise.all(
        [...rooms.values()].map((room) =>
          app
            .apiIn(room)
            .reports()
            .catch(() => []),
        ),
      );
      if (stopped) return;
      const found = lists.flat().find((report) => !report.open && reports.some(({ id }) => id === report.id));
      setAnswered(found ?? null);
      if (found) app.say(`${text.report.answered} ${found.answer ?? ""}`);
      else timer = setTimeout(() => void check(Math.min(wait * 1.25, longestMs)), wait);
    };
    void check(firstMs);
    return () => {
      stopped = true;
      clearTimeout(timer);
    };
  }, [reports, identity?.token]);

  if (!answered || !reports.some(({ id }) => id === answered.id)) return null;
  return (
    <div class="note report-answer">
      <p>
        {text.report.answered} {answered.answer && <q dir="auto">{answered.answer}</q>}
      </p>
      <button type="button" class="plain" onClick={() => updateSentReports((all) => all.filter(({ id }) => id !== answered.id))}>
        {text.person.close}
      </button>
    </div>
  );
}
