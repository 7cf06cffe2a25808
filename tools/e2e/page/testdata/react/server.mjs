// Renders a component with all hooks in Node.js, where there is no DOM, and prints its HTML.
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { useDevices, useLevel, useRoom, useRoomEvent, useRoomState } from "rotunda-client/react";

function Page() {
  const { room, error } = useRoom("https://audio.example.org/r/k3v9q7m2x4ab", { name: "Ada" });
  useRoomEvent(room, "news", () => {});
  const { phase, people } = useRoomState(room);
  return createElement("p", null, `${room} ${error} ${phase} ${people.length} ${useLevel(room)} ${useDevices(room).microphones.length}`);
}
console.log(renderToString(createElement(Page)));
