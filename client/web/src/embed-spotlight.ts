// The current question and poll of the embedded player (see embed.ts). Users vote on the room's page.
import type { View } from "./client/client.ts";

let shown = "";

/** showSpotlight shows what the host shows to everyone. */
export function showSpotlight({ questions, poll }: Pick<View, "questions" | "poll">): void {
  const section = document.querySelector<HTMLElement>("#spotlight");
  const question = questions?.current;
  const content = JSON.stringify([question, poll]);
  if (!section || content === shown) return;
  shown = content;
  section.hidden = !question && !poll;
  document.body.classList.toggle("spotlit", !section.hidden);
  section.replaceChildren();
  if (question) section.append(line("p", question.text, question.name));
  if (!poll) return;
  const percent = new Intl.NumberFormat(undefined, { style: "percent" });
  const options = document.createElement("ul");
  options.append(...poll.options.map((option, i) => line("li", option, poll.counts && percent.format((poll.counts[i] ?? 0) / (poll.votes || 1)))));
  section.append(line("p", poll.text), options);
}

/** line returns an element with a text and an optional detail, which is a name or a number. */
function line(tag: string, text: string, detail?: string): HTMLElement {
  const element = document.createElement(tag);
  element.append(Object.assign(document.createElement("bdi"), { textContent: text }));
  if (detail) element.append(" ", Object.assign(document.createElement("bdi"), { textContent: detail, translate: false }));
  return element;
}
