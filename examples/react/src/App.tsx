import { useState } from "react";
import { JoinForm } from "./JoinForm.tsx";
import { RoomPage } from "./RoomPage.tsx";

/** App shows the form or the room. Leaving unmounts RoomPage, which closes its connections. */
export function App() {
  const [details, setDetails] = useState({ link: "", name: "" });
  const [joined, setJoined] = useState(false);
  if (joined) return <RoomPage {...details} onLeave={() => setJoined(false)} />;
  return <JoinForm details={details} onChange={setDetails} onSubmit={() => setJoined(true)} />;
}
