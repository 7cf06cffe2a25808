import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useApp, useCopy } from "../shared/hooks.ts";
import { Copy, Share } from "../shared/icons.tsx";
import { MenuItem } from "../shared/menu-item.tsx";
import { FileLink } from "./file-link.tsx";
import { Brackets, Download } from "./icons.ts";

interface Props {
  title: string;
  warning: string; // says who cannot open the links; empty if anyone can
  url: string;
  moment: string; // the link to the playback position
  opus: string | null; // the URLs of the downloads; null if unavailable
  mp3: string | null;
  choosePassage: (() => void) | null; // null if no passage can be chosen
  loadNotes: () => Promise<string | undefined>;
  close: () => void;
  children: ComponentChildren; // the invitation of a private room
}

/** ShareSheet offers a replay's links and downloads. */
export function ShareSheet({ title, warning, url, moment, opus, mp3, choosePassage, loadNotes, close, children }: Props): JSX.Element {
  const copy = useCopy(warning);
  const copyNotes = useCopy(warning, text.replay.notesCopied);
  // Safari lets a page copy only during a tap, so the notes are loaded before it.
  const [notes, setNotes] = useState<string>();
  const app = useApp();
  useEffect(() => void app.attempt(async () => setNotes(await loadNotes())), []);
  const send = () => void navigator.share({ title, url }).then(close, () => undefined); // the user may cancel
  return (
    <Dialog title={text.room.share} close={close}>
      {warning && <p class="soft">{warning}</p>}
      <div class="stack">
        {"share" in navigator && <MenuItem icon={<Share />} label={text.share.send} onClick={send} />}
        <MenuItem icon={<Copy />} label={text.share.copy} onClick={() => void copy(url).then(close)} />
        <MenuItem icon={<Copy />} label={text.recording.moment} onClick={() => void copy(moment).then(close)} />
        <MenuItem icon={<Copy />} label={text.replay.copyNotes} disabled={!notes} onClick={() => void copyNotes(notes ?? "").then(close)} />
        {choosePassage && <MenuItem icon={<Brackets />} label={text.replay.passage} onClick={choosePassage} />}
      </div>
      <div class="stack">
        <DownloadLink url={mp3} format="MP3" />
        <DownloadLink url={opus} format="Opus" />
      </div>
      {children}
    </Dialog>
  );
}

/** DownloadLink links to an audio file. It renders nothing without a URL, which always has a query. */
export function DownloadLink({ url, format }: { url: string | null; format: "MP3" | "Opus" }): JSX.Element | null {
  if (!url) return null;
  return (
    <FileLink look="plain" url={`${url}&download=true`}>
      <Download />
      {text.replay.download({ format })}
    </FileLink>
  );
}
