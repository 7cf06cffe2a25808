import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Evidence, Report } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import { absolute } from "./format.ts";
import { useSession } from "./hooks.ts";
import { Facts, User } from "./parts.tsx";
import { explain } from "./session.ts";

type Snapshot = NonNullable<Evidence["snapshot"]>;
type Event = NonNullable<Snapshot["events"]>[number];

/** Clips have no loudness ceiling, so they start quietly. */
const startVolume = 0.2;

const timeOfDay = (time: string): string => new Date(time).toLocaleTimeString("en", { hourCycle: "h23" });

/** EvidencePanel loads a report's evidence on request, because the node records every access in the audit log. */
export function EvidencePanel({ report }: { report: Report }): JSX.Element {
  const { api } = useSession();
  const [evidence, setEvidence] = useState<Evidence>();
  const [status, setStatus] = useState("");
  const load = async () => {
    setStatus("Loading…");
    try {
      setEvidence(await api.evidence(report));
    } catch (error) {
      setStatus(error instanceof Problem && error.status === 404 ? "This report has no evidence." : explain(error));
    }
  };
  if (evidence) return <Details report={report} evidence={evidence} />;
  return (
    <div class="evidence-row">
      <button type="button" class="plain" onClick={() => void load()}>
        Show the evidence
      </button>
      <span role="status">{status}</span>
    </div>
  );
}

function Details({ report, evidence }: { report: Report; evidence: Evidence }): JSX.Element {
  const { snapshot, avatar, clips } = evidence;
  return (
    <section class="evidence" aria-label="Evidence">
      <h3>Evidence from {absolute(evidence.at)}</h3>
      {evidence.erased && <p>The user has deleted their profile, so the earlier evidence was deleted after the answer.</p>}
      {snapshot?.room && <RoomText text={snapshot.room} />}
      {snapshot && (
        <Facts
          items={{
            "Profile of": !report.user && <User id={evidence.user} name={snapshot.nameInRoom || snapshot.name} />,
            Picture: avatar ? <img src={avatar} alt="The user's picture at the time of the report" width={96} height={96} /> : "None",
            "Name in the room": report.room && snapshot.nameInRoom && <bdi translate={false}>{snapshot.nameInRoom}</bdi>,
            "Name in the profile": snapshot.name && <bdi translate={false}>{snapshot.name}</bdi>,
            Bio: snapshot.bio && <bdi>{snapshot.bio}</bdi>,
          }}
        />
      )}
      {snapshot?.events && (
        <ol aria-label="Moderation events">
          {snapshot.events.map((event) => (
            <EventLine key={event.seq} event={event} />
          ))}
        </ol>
      )}
      {snapshot?.incomplete && <p class="soft">Some of the profile or the events could not be read in time.</p>}
      {clips.map((clip) => (
        <Clip key={clip.id} report={report} clip={clip} />
      ))}
      {clips.length > 0 && <p class="soft">The audio is as loud as it was sent. Each play is recorded in the audit log.</p>}
      {evidence.limited && <p class="soft">A limit on clips or on storage kept some audio out.</p>}
      {clips.length === 0 && !evidence.limited && !evidence.erased && <p class="soft">No audio was kept, or it has expired.</p>}
    </section>
  );
}

/** RoomText shows what the room or its replay said at the time of the report. Its links are not clickable, because they may be harmful. */
function RoomText({ text }: { text: NonNullable<Snapshot["room"]> }): JSX.Element {
  const { title, description, rules, tags, pins, polls, chapters } = text;
  const all = { Title: [title], Description: [description], Rules: [rules], Tags: [tags?.join(", ")], "Pinned links": pins, Polls: polls, Chapters: chapters };
  const items = Object.entries(all).map(
    ([label, lines = []]) => [label, lines.some(Boolean) && lines.map((line, i) => <Written key={i} text={line} />)] as const,
  );
  return (
    <div class="room-text">
      <Facts items={Object.fromEntries(items)} />
      {text.truncated && <p class="soft">Some pins, polls or chapters were too long to keep.</p>}
    </div>
  );
}

/** Written shows a user's text with its line breaks and in its own direction. */
export function Written({ text }: { text: string | undefined }): JSX.Element {
  return (
    <p class="written" dir="auto">
      {text}
    </p>
  );
}

function actionOf({ type, ban, hold, role }: Event): string {
  if (type === "created") return "created the room";
  if (ban) return "banned";
  if (hold) return "silenced";
  return type.replaceAll("_", " ") + (role ? ` (${role})` : "");
}

function EventLine({ event }: { event: Event }): JSX.Element {
  const subject = event.name || event.user || event.title;
  return (
    <li>
      <time dateTime={event.at}>{timeOfDay(event.at)}</time> {subject && <bdi translate={false}>{subject}</bdi>} <strong>{actionOf(event)}</strong>
      {event.by && event.by !== event.user && (
        <>
          {" by "}
          <bdi translate={false} title={event.by}>
            {event.byName || event.by}
          </bdi>
        </>
      )}
      {event.reason && (
        <>
          : <bdi>{event.reason}</bdi>
        </>
      )}
    </li>
  );
}

/** Clip fetches the audio for each play, and discards it at the end. */
function Clip({ report, clip }: { report: Report; clip: Evidence["clips"][number] }): JSX.Element {
  const { api } = useSession();
  const element = useRef<HTMLAudioElement>(null);
  const [url, setUrl] = useState("");
  const [status, setStatus] = useState("");
  useEffect(() => {
    if (!element.current) return undefined;
    element.current.volume = startVolume;
    element.current.play().catch(() => {}); // the controls remain, and onError explains a failure
    return () => URL.revokeObjectURL(url);
  }, [url]);
  const play = async () => {
    setStatus("Loading…");
    try {
      setUrl(URL.createObjectURL(await api.evidenceAudio(report, clip.id)));
      setStatus("");
    } catch (error) {
      setStatus(explain(error));
    }
  };
  const fail = () => {
    setUrl("");
    setStatus("This browser could not play the Ogg Opus file.");
  };
  return (
    <div class="evidence-row">
      {url ? (
        <audio ref={element} src={url} controls aria-label="The reported speaker's audio" onEnded={() => setUrl("")} onError={fail} />
      ) : (
        <button type="button" class="plain" onClick={() => void play()}>
          Play {timeOfDay(clip.from)} to {timeOfDay(clip.until)}
        </button>
      )}
      {clip.expires && <span class="soft">Expires {absolute(clip.expires)}</span>}
      <span role="status">{status}</span>
    </div>
  );
}
