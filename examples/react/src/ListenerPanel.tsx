import { useState } from "react";
import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";
import { useAction } from "./notify.ts";

/** ListenerPanel lets a listener ask to speak, and cancel the request. */
export function ListenerPanel({ room }: { room: Room }) {
  const waiting = useRoomState(room, ({ asking, user }) => asking.some((request) => request.user === user));
  const [note, setNote] = useState("");
  const [run, pending] = useAction();
  if (waiting) {
    return (
      <section className="card">
        <h2>Join the conversation</h2>
        <p className="empty">Waiting for the host to approve your request.</p>
        <button disabled={pending} onClick={() => run(() => room.api.withdraw())}>
          Cancel request
        </button>
      </section>
    );
  }
  return (
    <form
      className="card"
      onSubmit={(event) => {
        event.preventDefault();
        run(() => room.ask(note.trim()));
      }}
    >
      <h2>Join the conversation</h2>
      <label>
        Your topic (optional)
        <input name="note" value={note} onChange={(event) => setNote(event.target.value)} />
      </label>
      <button disabled={pending}>Ask to speak</button>
    </form>
  );
}
