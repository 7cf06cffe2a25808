import type { Api, OfferFlag } from "../core/api.ts";

/** Longest wait from the offer to the first encrypted packet. */
const connectMs = 10_000;
/** How long a connection may stay "disconnected" before it is abandoned. ICE recovers from short outages by itself. */
const disconnectedMs = 2_500;

/**
 * How long to wait for a direct connection before trying TURN relays. A timeout is needed because a firewall that drops
 * packets reports no error.
 */
const directMs = 3_000;
/** The timeout of the subsequent attempt through a TURN relay. */
const relayMs = 8_000;

/** Whether the last connection needed a relay. The next one then uses relays from the start. */
let needsRelay = false;

/** openPeer creates a connection that bundles all tracks on one transport. */
export function openPeer(): RTCPeerConnection {
  return new RTCPeerConnection({ bundlePolicy: "max-bundle" });
}

/**
 * negotiate sends an offer to a node's WHIP or WHEP endpoint and resolves once media can flow. It passes the session's
 * URL and name to accepted. The offer has no candidates, because the node is ICE-lite, has one known address, and learns
 * ours from the first packet (RFC 8445 §7.3.1.3).
 *
 * If no direct connection comes up and the node has relays, it opens a second session through them and calls accepted
 * again.
 *
 * The returned function switches the encoder between speech and music. Nodes accept both, so it needs no request.
 */
export async function negotiate(options: {
  peer: RTCPeerConnection;
  api: Api;
  base: string; // the node's origin
  room: string;
  kind: "whip" | "whep";
  signal: AbortSignal;
  pass?: string; // readmits the user to a locked room
  moved?: string; // why the listener moved here from another node
  music?: boolean; // send in stereo, without DTX, at up to 128 kbit/s
  saveData?: boolean; // receive the low-bitrate rendition
  flags?: () => readonly OfferFlag[]; // called when an offer is sent
  language?: string; // receive this interpretation channel
  replaces?: () => string; // returns the name of the session that this one replaces, or ""
  accepted: (session: string | null, name: string | null) => void;
}): Promise<(music: boolean) => void> {
  const { peer, api, base, room, kind, signal } = options;
  const limit = new AbortController();
  const abort = () => limit.abort(signal.reason);
  signal.addEventListener("abort", abort, { once: true });
  let timer: ReturnType<typeof setTimeout> | undefined;
  const allow = (ms: number) => {
    clearTimeout(timer);
    timer = setTimeout(() => limit.abort(new Error("no connection in time")), ms);
  };
  let { music } = options;
  let answered = "";
  let switching = Promise.resolve();
  const offer = async (iceRestart = false) => inStereo((await peer.createOffer({ iceRestart })).sdp ?? "");
  const setOffer = (sdp: string) => peer.setLocalDescription({ type: "offer", sdp });
  const setAnswer = () => peer.setRemoteDescription({ type: "answer", sdp: music ? asMusic(answered) : answered });
  // A node's embedded TURN relay reaches only that node, so the relays must come from this answer. Setting the local
  // description starts ICE gathering, so it waits for the answer if relays are wanted (RFC 9725 §4.6).
  const open = async (withRelays: boolean, iceRestart: boolean) => {
    const sdp = await offer(iceRestart);
    const sent = sdp.replaceAll(":actpass", ":passive"); // the node then starts the DTLS handshake, which saves a round trip
    const [{ answer, session, name, relays }] = await Promise.all([
      api.offer(base, room, kind, sent, limit.signal, options.pass, iceRestart ? "" : options.moved, options.saveData, options.language, options.replaces?.(), options.flags?.()),
      withRelays || setOffer(sdp),
    ]);
    options.accepted(session, name);
    if (withRelays && relays.length > 0) peer.setConfiguration({ ...peer.getConfiguration(), iceServers: relays });
    answered = answer;
    if (withRelays) await setOffer(sdp);
    await setAnswer();
    return { session, hasRelays: relays.length > 0 };
  };
  try {
    signal.throwIfAborted();
    allow(connectMs);
    let withRelays = needsRelay;
    const { session, hasRelays } = await open(withRelays, false);
    if (hasRelays && !withRelays && !(await findsPath(peer, limit.signal))) {
      withRelays = true;
      allow(relayMs);
      // The first session keeps a listener's place until the second has it.
      await open(withRelays, true).finally(() => session !== null && api.hangUp(session));
    }
    await connected(peer, limit.signal);
    if (withRelays && hasRelays) needsRelay = await relayed(peer);
    return (wanted) => {
      if (wanted !== music) switching = switching.then(() => offer().then(setOffer).then(setAnswer)).catch(() => undefined); // on failure, the encoder stays as it is
      music = wanted;
    };
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
  }
}

/** findsPath reports whether ICE connects within directMs. It rejects if signal aborts first. */
function findsPath(peer: RTCPeerConnection, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => done(() => resolve(false)), directMs);
    const check = () => {
      const state = peer.iceConnectionState;
      if (signal.aborted) done(() => reject(signal.reason));
      else if (state === "connected" || state === "completed") done(() => resolve(true));
      else if (state === "failed") done(() => resolve(false));
    };
    const done = (settle: () => void) => {
      clearTimeout(timer);
      peer.removeEventListener("iceconnectionstatechange", check);
      signal.removeEventListener("abort", check);
      settle();
    };
    peer.addEventListener("iceconnectionstatechange", check);
    signal.addEventListener("abort", check);
    check();
  });
}

/** relayed reports whether a connection uses a TURN relay. It assumes so if the browser's statistics do not say. */
async function relayed(peer: RTCPeerConnection): Promise<boolean> {
  const report = new Map(await peer.getStats());
  const used = [...report.values()].map(({ selectedCandidatePairId }) => report.get(selectedCandidatePairId)).find(Boolean);
  return (report.get(used?.localCandidateId)?.candidateType ?? "relay") === "relay";
}

function connected(peer: RTCPeerConnection, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const check = () => {
      if (signal.aborted) done(() => reject(signal.reason));
      else if (peer.connectionState === "connected") done(resolve);
      else if (peer.connectionState === "failed" || peer.connectionState === "closed") done(() => reject(new Error("connection failed")));
    };
    const done = (settle: () => void) => {
      peer.removeEventListener("connectionstatechange", check);
      signal.removeEventListener("abort", check);
      settle();
    };
    peer.addEventListener("connectionstatechange", check);
    signal.addEventListener("abort", check);
    check();
  });
}

/** ended resolves when the connection is permanently lost or signal aborts. */
export function ended(peer: RTCPeerConnection, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const check = () => {
      clearTimeout(timer);
      const state = peer.connectionState;
      if (signal.aborted || state === "failed" || state === "closed") done();
      else if (state === "disconnected") timer = setTimeout(done, disconnectedMs);
    };
    const done = () => {
      clearTimeout(timer);
      peer.removeEventListener("connectionstatechange", check);
      signal.removeEventListener("abort", check);
      resolve();
    };
    peer.addEventListener("connectionstatechange", check);
    signal.addEventListener("abort", check);
    check();
  });
}

/** inStereo asks to receive stereo (RFC 7587 §6.1). Without that parameter, browsers play mono. */
function inStereo(sdp: string): string {
  return sdp.replace(/^a=fmtp:\d+ (?=.*useinbandfec=1)(?!.*\bstereo=)[^\r\n]*/gm, "$&;stereo=1");
}

/** asMusic makes the browser send stereo without DTX, which would cut off fading notes. The node may limit the bitrate. */
export function asMusic(sdp: string): string {
  const bitrate = /x-music-bitrate=(\d+)/.exec(sdp)?.[1] ?? 128_000;
  return sdp.replace(/^a=fmtp:\d+ (?=.*useinbandfec=1)[^\r\n]*/gm, (line) => `${line.replace(/;?(usedtx|stereo|maxaveragebitrate)=\d+/g, "")};stereo=1;maxaveragebitrate=${bitrate}`);
}
