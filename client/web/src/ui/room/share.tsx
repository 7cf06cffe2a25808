import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { MadeLink } from "../../client/room/links.ts";
import { keepLink, loadLink } from "../../client/room/links.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/share.css";
import { text } from "../../text/text.ts";
import { Admission, freshKey, useInvitation } from "../host/admission.tsx";
import { Dialog, Footer, reveal } from "../shared/dialog.tsx";
import { useBusy, useCopy } from "../shared/hooks.ts";
import { Copy, Share } from "../shared/icons.tsx";
import { RevokedNote } from "../host/revoked-note.tsx";
import { useRoomLink } from "../shared/links.ts";
import { lastingRole } from "../shared/ownership.ts";

/** ShareSheet hands the room's link on: by the system's own sheet, as a copy, as a picture for another phone's camera. */
export function ShareSheet({ session, view, close }: { session: Session; view: View; close: () => void }): JSX.Element {
  const linkTo = useRoomLink(view);
  const invitation = useInvitation(view);
  const invites = moderates(view.visibility === "private" ? lastingRole(session) : session.role);
  const listeners = linkTo({ key: invitation });
  return (
    <Dialog title={text.share.title} close={close}>
      <Link label={invitation ? text.admission.invitation : text.share.listeners} url={listeners} title={view.title} main named={invites || view.series !== undefined} />
      {view.visibility === "private" && invitation === "" && <p class="soft fine">{text.admission.closed}</p>}
      {moderates(lastingRole(session)) && view.visibility && <Admission session={session} view={view} invitation={invitation} />}
      <QR url={listeners} />
      {view.series && <Link label={text.share.series} lead={text.share.liveLead} url={linkTo({ key: invitation }, "?live")} title={view.title} />}
      {invites && view.state !== "ended" && <SpeakerLink session={session} view={view} />}
    </Dialog>
  );
}

/** SpeakerLink creates, shows and revokes the link that invites users to the stage. Only the browser that created the link can show it. */
function SpeakerLink({ session, view }: { session: Session; view: View }): JSX.Element {
  const linkTo = useRoomLink(view);
  const [made, setMade] = useState<MadeLink | null>(null);
  const [busy, run] = useBusy();
  const at = view.speakerLink?.at ?? "";
  const key = made?.at === at ? made.key : loadLink(view.id, at);
  const section = useRef<HTMLDivElement>(null);
  useEffect(() => void (made?.at === at && reveal(section.current)), [made, at]);
  const make = () =>
    void run(async () => {
      const fresh = freshKey();
      const link = { key: fresh, at: await session.api.openLink(fresh) };
      keepLink(view.id, link);
      setMade(link);
    });
  return (
    <div ref={section} class="share-link">
      {at !== "" && key !== "" ? <Link label={text.share.speakers} url={linkTo({ speak: key })} title={view.title} /> : <h3>{text.share.speakers}</h3>}
      <RevokedNote view={view} link="speakerLink" />
      <p class="soft fine">{at !== "" && key === "" ? text.share.elsewhere : text.share.speakersLead}</p>
      <div class="actions start">
        {(at === "" || key === "") && (
          <button type="button" class="plain" disabled={busy} onClick={make}>
            {text.share.make}
          </button>
        )}
        {at !== "" && (
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.closeLink())}>
            {text.share.takeBack}
          </button>
        )}
      </div>
    </div>
  );
}

/** useSend returns a function that passes a link to the system's share sheet, or copies it if that fails. */
export function useSend(): (title: string, url: string) => Promise<void> {
  const copy = useCopy();
  return async (title, url) => {
    try {
      await navigator.share({ title, url });
    } catch (error) {
      if (!(error instanceof DOMException && error.name === "AbortError")) await copy(url);
    }
  };
}

interface LinkProps {
  label: string;
  lead?: string;
  url: string;
  title: string;
  main?: boolean; // the buttons are in the dialog's footer
  named?: boolean; // the footer repeats the label, because the dialog has another link
}

/** Link shows a URL with buttons that copy and send it. */
export function Link({ label, lead, url, title, main, named }: LinkProps): JSX.Element {
  const copy = useCopy();
  const send = useSend();
  const buttons = (
    <>
      <button type="button" class={main ? "primary" : "plain"} onClick={() => void copy(url)}>
        <Copy />
        {text.share.copy}
      </button>
      {"share" in navigator && (
        <button type="button" class="plain" onClick={() => void send(title, url)}>
          <Share />
          {text.share.send}
        </button>
      )}
    </>
  );
  return (
    <section class="share-link" aria-label={label}>
      <h3>{label}</h3>
      {lead && <p class="soft fine">{lead}</p>}
      <p class="link-text" dir="ltr">
        {url}
      </p>
      {main ? (
        <Footer>
          {named && <small class="footer-label">{label}</small>}
          {buttons}
        </Footer>
      ) : (
        <div class="actions start">{buttons}</div>
      )}
    </section>
  );
}

/** QR draws the link; what computes it comes only when somebody looks. */
export function QR({ url }: { url: string }): JSX.Element | null {
  const [code, setCode] = useState<{ size: number; path: string } | null>(null);
  useEffect(() => {
    let here = true;
    void import("uqr").then(
      ({ encode }) => {
        const { data, size } = encode(url, { ecc: "M", border: 4 });
        const path = data.map((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : "")).join("")).join("");
        if (here) setCode({ size, path });
      },
      () => undefined, // the link can still be copied
    );
    return () => {
      here = false;
    };
  }, [url]);
  if (!code) return null;
  return (
    <svg class="qr" role="img" aria-label={text.share.qr} viewBox={`0 0 ${code.size} ${code.size}`} shape-rendering="crispEdges">
      <rect width={code.size} height={code.size} fill="#fff" />
      <path d={code.path} fill="#000" />
    </svg>
  );
}
