// Usage: publish.mjs WHIP TOKEN PORT
//
// Publishes like OBS: audio and video in one offer, no audio level extension (RFC 6464), and no unmute request. It
// forwards the Opus RTP packets that arrive on the loopback UDP port to the room.
import { createSocket } from "node:dgram";
import datachannel from "node-datachannel";

const [whip, token, port] = process.argv.slice(2);
const peer = new datachannel.PeerConnection("obs", { iceServers: [], disableAutoNegotiation: true });
const audio = new datachannel.Audio("0", "SendOnly");
audio.addOpusCodec(111);
audio.addSSRC(42, "obs");
const video = new datachannel.Video("1", "SendOnly");
video.addH264Codec(96);
video.addSSRC(43, "obs");
const track = peer.addTrack(audio);
peer.addTrack(video);

const gathered = new Promise((done) => peer.onGatheringStateChange((state) => state === "complete" && done()));
peer.setLocalDescription("offer");
await gathered;
const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/sdp" };
const response = await fetch(whip, { method: "POST", headers, body: peer.localDescription().sdp });
if (response.status !== 201) throw new Error(`${response.status} ${await response.text()}`); // OBS accepts only 201
peer.setRemoteDescription(await response.text(), "answer");
createSocket("udp4")
  .on("message", (packet) => track.isOpen() && track.sendMessageBinary(packet))
  .bind(Number(port), "127.0.0.1");
