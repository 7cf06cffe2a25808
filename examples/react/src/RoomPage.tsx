import type { Room, RoomState } from "rotunda-client";
import { useRoom, useRoomState } from "rotunda-client/react";
import { Bots } from "./Bots.tsx";
import { Controls } from "./Controls.tsx";
import { Devices } from "./Devices.tsx";
import { Header } from "./Header.tsx";
import { HostPanel } from "./HostPanel.tsx";
import { Languages } from "./Languages.tsx";
import { ListenerPanel } from "./ListenerPanel.tsx";
import { Notices } from "./Notices.tsx";
import { Reactions } from "./Reactions.tsx";
import { Recording } from "./Recording.tsx";
import { Stage } from "./Stage.tsx";

const unavailable: Record<NonNullable<RoomState["gone"]>, string> = {
  unknown: "The room does not exist, or it is private. Check the link.",
  erased: "The room has been deleted.",
  removed: "A host removed you from the room.",
  banned: "You are banned from the room.",
};

/** RoomPage stays connected to a room for as long as it is mounted. */
export function RoomPage({ link, name, onLeave }: { link: string; name: string; onLeave: () => void }) {
  const { room, error } = useRoom(link, { name });
  const gone = useRoomState(room, (state) => state.gone);
  const phase = useRoomState(room, (state) => state.phase);
  const loaded = useRoomState(room, (state) => state.room !== null);

  const reason = gone ? unavailable[gone] : error?.message;
  if (reason) return <Message title="Cannot open this room" text={reason} onBack={onLeave} />;
  if (phase === "ended") return <Message title="This room has ended" text="Thank you for taking part." onBack={onLeave} />;
  if (!room || !loaded) {
    const text = phase === "reconnecting" ? "The server is not responding. Retrying…" : "Connecting to the server.";
    return <Message title="Opening the room…" text={text} onBack={onLeave} />;
  }
  return <Layout room={room} onLeave={onLeave} />;
}

function Layout({ room, onLeave }: { room: Room; onLeave: () => void }) {
  const role = useRoomState(room, (state) => state.role);
  return (
    <Notices room={room}>
      <div className="room">
        <Header room={room} onLeave={onLeave} />
        <main>
          <Recording room={room} />
          <section className="card">
            <Stage room={room} />
            <Reactions room={room} />
          </section>
        </main>
        <aside>
          {(role === "host" || role === "cohost") && <HostPanel room={room} />}
          {role === "listener" && <ListenerPanel room={room} />}
          <Languages room={room} />
          <Devices room={room} />
          <Bots room={room} />
        </aside>
      </div>
      <Controls room={room} />
    </Notices>
  );
}

function Message({ title, text, onBack }: { title: string; text: string; onBack: () => void }) {
  return (
    <main className="centered">
      <div className="card" aria-live="polite">
        <h1>{title}</h1>
        <p className="hint">{text}</p>
        <button onClick={onBack}>Back</button>
      </div>
    </main>
  );
}
