// The captions of the embedded player (see embed.ts).
import type { CaptionState, Room, View } from "./client/client.ts";
import { captionLanguages, languageName, startsTurn } from "./client/core/captions.ts";

/** The labels that the captions use. */
export type CaptionWords = Record<"noCaptions" | "failed" | "connecting" | "reconnecting" | "automatic" | "translated" | "recognizer" | "translation", string>;

/** The history follows new lines while it is scrolled to within this many pixels of its end. */
const followPx = 24;

/** EmbedCaptions controls the player's captions button, language list and history. */
export class EmbedCaptions {
  readonly #button = document.querySelector<HTMLButtonElement>("#cc");
  readonly #select = document.querySelector<HTMLSelectElement>("#cc + select");
  readonly #log = document.querySelector<HTMLElement>("#captions");
  readonly #automatic = document.querySelector<HTMLElement>("#automatic");
  readonly #original = document.querySelector<HTMLInputElement>("#original input");
  readonly #words: CaptionWords;
  #room: Room | undefined; // set while the captions are on
  #unsubscribe: (() => void) | undefined;
  #language = ""; // the user's choice, or ""
  #shown = ""; // the language of the lines on screen
  #state: CaptionState | undefined;

  /** open returns the player's room and connects to it if necessary. release is called when the captions no longer need it. */
  constructor(words: CaptionWords, open: () => Room, release: () => void) {
    this.#words = words;
    this.#button?.addEventListener("click", () => {
      this.#switch(this.on ? undefined : open());
      if (!this.on) release();
    });
    this.#select?.addEventListener("change", () => {
      this.#language = this.#select!.value;
      this.#switch(this.#room);
    });
    this.#original?.addEventListener("change", () => this.#state && this.#render(this.#state));
  }

  get on(): boolean {
    return this.#room !== undefined;
  }

  /** follow moves the captions to another connection if they are on. Without one, it turns them off. */
  follow(room: Room | undefined): void {
    if (this.on) this.#switch(room);
  }

  /** update shows the button if the room has captions, and lists their languages. */
  update(view: View): void {
    if (!this.#button || !this.#select) return;
    this.#button.hidden = !view.captions && !this.on;
    const languages = captionLanguages(view);
    if (languages.join() !== Array.from(this.#select.options, ({ value }) => value).join())
      this.#select.replaceChildren(...languages.map((tag) => new Option(languageName(tag), tag, false, tag === this.#shown)));
    this.#select.hidden = !this.on || this.#select.length < 2;
  }

  #switch(room: Room | undefined): void {
    this.#unsubscribe?.();
    this.#room = room;
    this.#unsubscribe = room?.captions((state) => this.#render(state), { languages: [this.#language, ...navigator.languages] });
    document.body.classList.toggle("captioned", this.on);
    this.#button!.setAttribute("aria-pressed", String(this.on));
    this.#select!.hidden = !this.on || this.#select!.length < 2;
    this.#log!.hidden = !this.on;
    this.#log!.replaceChildren();
    this.#automatic!.hidden = this.#original!.parentElement!.hidden = true;
  }

  #render(state: CaptionState): void {
    const { status, language, lines, problem } = (this.#state = state);
    const log = this.#log!;
    const following = log.scrollHeight - log.scrollTop - log.clientHeight <= followPx;
    if (language !== this.#shown) this.#select!.value = this.#shown = language;
    // Paragraphs are reused, so that a screen reader's position and the user's selection survive new lines.
    const unused = new Map([...log.querySelectorAll("p")].map((p) => [p.dataset["id"], p]));
    let previous: Element | undefined;
    const show = (id: string, dir: string, lang: string, name: string, text: string) => {
      const p = unused.get(id) ?? document.createElement("p");
      if (!p.isConnected) log.insertBefore(p, previous ? previous.nextSibling : log.firstChild);
      previous = p;
      unused.delete(id);
      Object.assign(p, { dir, lang }).dataset["id"] = id;
      const label = name && Object.assign(document.createElement("bdi"), { textContent: name, translate: false });
      const content = label ? [label, `: ${text}`] : [text];
      if (p.textContent !== (name ? `${name}: ${text}` : text)) p.replaceChildren(...content);
      return p;
    };
    lines.forEach((line, i) => {
      const name = startsTurn(lines, i) ? line.name : "";
      show(line.id, line.dir, line.lang, name, line.text).className = line.final ? "final" : "";
      if (line.original && this.#original!.checked) show(`${line.id} original`, line.original.dir, line.original.lang, "", line.original.text);
    });
    const words = this.#words;
    const empty = status === "connecting" ? words.connecting : words.noCaptions;
    const notice = status === "failed" || status === "reconnecting" ? words[status] : problem ? words[problem] : lines.length > 0 ? "" : empty;
    if (notice) show("", "auto", document.documentElement.lang, "", notice);
    for (const p of unused.values()) p.remove();
    const translating = lines.some(({ original }) => original);
    this.#automatic!.hidden = !lines.some(({ machine }) => machine);
    this.#automatic!.textContent = translating ? words.translated : words.automatic;
    this.#original!.parentElement!.hidden = !translating;
    if (following) log.scrollTop = log.scrollHeight;
  }
}
