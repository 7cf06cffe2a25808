// Adds a speaker's words from an outage to the recording. It loads on demand, and the public client serves it as /client/v1-backfill.js.
import type { Problem } from "../core/problem.ts";
import type { Schema } from "../core/schema.ts";
import type { SentPacket } from "../media/sent-audio.ts";
import { keepsSentAudio, SentAudio } from "../media/sent-audio.ts";
import type { SessionContext } from "./session-state.ts";
import { sleep } from "./sleep.ts";

const checkMs = 250;
/** The wait before each attempt. It lets packets that were only delayed arrive first. */
const retryMs = 2_000;
/** After this long, the nodes accept nothing from an outage. */
const giveUpMs = 80_000;
/** How many packets one request may have. */
const batchMax = 200;
/** The clock is read this often, and the fastest response counts. */
const clockSamples = 3;

type Session = Pick<SessionContext, "shown" | "me" | "api">;
type Answer = Schema<"BackfillBody">;

/** backfill keeps the audio that a consenting speaker sends, and uploads what did not arrive. It runs until track returns undefined. */
export async function backfill(session: Session, track: () => MediaStreamTrack | undefined): Promise<void> {
  if (!keepsSentAudio()) return;
  const audio = new SentAudio();
  const consents = () => {
    const recording = session.shown.value.view?.recording;
    return recording?.on === true && recording.agreed.includes(session.me ?? "");
  };
  let outage = -Infinity; // when audio last failed to arrive, unless it has been uploaded since
  let uploading = false;
  while (track() || performance.now() - outage < giveUpMs) {
    const now = performance.now();
    audio.follow(consents() ? track() : undefined);
    if (!consents()) audio.clear();
    if (session.shown.value.stalled) outage = now;
    else if (!uploading && now - outage < giveUpMs) {
      const handled = outage;
      uploading = true;
      void sleep(retryMs).then(async () => {
        const done = await upload(session, audio).then(
          () => true,
          (error: Partial<Problem>) => error.final === true, // this module is bundled separately, so it cannot use instanceof
        );
        if (done && outage === handled) outage = -Infinity;
        uploading = false;
      });
    }
    await sleep(checkMs);
  }
  audio.follow(undefined);
}

/** upload asks the node which periods are missing, and sends their packets. */
async function upload({ api }: Session, audio: SentAudio): Promise<void> {
  if (audio.packets().length === 0) return;
  const send = (packets: object[]) => api.send<Answer>("POST", "/recording/backfill", { packets });
  let offset = Infinity; // includes the way to the node, as the times of live packets do
  let missing: Answer["missing"] = [];
  for (let i = 0; i < clockSamples; i++) {
    const sent = performance.now();
    const answer = await send([]);
    offset = Math.min(offset, answer.now - sent);
    missing = answer.missing;
  }
  const encode = ({ at, level, data }: SentPacket) => ({ at: Math.round(at + offset), level, data: btoa(String.fromCharCode(...data)) });
  const packets = audio.packets().filter(({ at }) => missing.some(({ from, until }) => at + offset >= from && at + offset < until));
  while (packets.length > 0 && audio.packets().length > 0) await send(packets.splice(0, batchMax).map(encode)); // a withdrawal clears the audio
}
