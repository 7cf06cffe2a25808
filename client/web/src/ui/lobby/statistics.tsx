import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { query, segment } from "../../client/core/calls.ts";
import { text } from "../../text/text.ts";
import { useApp, useLater } from "../shared/hooks.ts";

/** StatisticsButton opens the statistics of a host's or a show's rooms. It appears only if there are any. */
export function StatisticsButton({ owner }: { owner: string }): JSX.Element | null {
  const { api } = useApp();
  const [any, setAny] = useState(false);
  const [open, setOpen] = useState(false);
  const sheet = useLater(open, () => import("./statistics-sheet.tsx"));
  useEffect(() => {
    api.request<{ episodes: unknown[] }>("GET", `/v1/hosts/${segment(owner)}/statistics${query({ limit: 1 })}`).then(
      ({ episodes }) => setAny(episodes.length > 0),
      () => setAny(false),
    );
  }, [owner]);
  if (!any) return null;
  return (
    <>
      <button type="button" class="plain" style={{ justifySelf: "start" }} onClick={() => setOpen(true)}>
        {text.statistics.title}
      </button>
      {open && sheet && <sheet.StatisticsSheet owner={owner} close={() => setOpen(false)} />}
    </>
  );
}
