// The captions of the embedded player (see embed.ts).
import type { CaptionState, Room, View } from "./client/client.ts";
import { captionLanguages, languageName, startsTurn, uncaptioned } from "./client/core/captions.ts";
import { DeviceTranslation } from "./client/room/device-translation.ts";

/** The labels that the captions use. */
export type CaptionWords = Record<
  "noCaptions" | "failed" | "connecting" | "reconnecting" | "automatic" | "translated" | "recognizer" | "translation" | "uncaptioned",
  string
>;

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
  #state: CaptionState | undefined; // as the room sends it
  #offered: string[] = []; // the room's languages
  #missing = ""; // the names of the speakers without captions
  readonly #translation = new DeviceTranslation(navigator.languages[0] ?? "", () => this.#refresh());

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
      if (!this.#offered.includes(this.#language)) this.#translation.download();
    });
    this.#original?.addEventListener("change", () => this.#refresh());
  }

  get on(): boolean {
    return this.#room !== undefined;
  }

  /** follow moves the captions to another connection if they are on. Without one, it turns them off. */
  follow(room: Room | undefined): void {
    if (this.on) this.#switch(room);
  }

  /** update shows the button if the room has captions, and follows their languages and speakers. */
  update(view: View): void {
    if (!this.#button || !this.#select) return;
    this.#button.hidden = !view.captions && !this.on;
    this.#offered = captionLanguages(view);
    this.#missing = uncaptioned(view).join(", ");
    this.#refresh();
  }

  #refresh(): void {
    if (this.#state) this.#render(this.#state);
  }

  #list(languages: string[], current: string): void {
    const select = this.#select!;
    if (languages.join() !== Array.from(select.options, ({ value }) => value).join())
      select.replaceChildren(...languages.map((tag) => new Option(languageName(tag), tag)));
    if (select.value !== current) select.value = current;
    select.hidden = select.length < 2;
  }

  #switch(room: Room | undefined): void {
    this.#unsubscribe?.();
    this.#room = room;
    this.#state = undefined;
    this.#unsubscribe = room?.captions((state) => this.#render(state), { languages: [this.#language, ...navigator.languages] });
    document.body.classList.toggle("captioned", this.on);
    this.#button!.setAttribute("aria-pressed", String(this.on));
    this.#select!.hidden = !this.on || this.#select!.length < 2;
    this.#log!.hidden = !this.on;
    this.#log!.replaceChildren();
    this.#automatic!.hidden = this.#original!.parentElement!.hidden = true;
  }

  #render(state: CaptionState): void {
    this.#state = state;
    const { status, language, lines, problem, extra } = this.#translation.read(state, this.#offered, this.#language);
    const log = this.#log!;
    const following = log.scrollHeight - log.scrollTop - log.clientHeight <= followPx;
    this.#list(extra ? [...this.#offered, extra] : this.#offered, language);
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
    if (this.#missing)
      show(
        " missing",
        "auto",
        document.documentElement.lang,
        "",
        words.uncaptioned.replace("{}", () => this.#missing),
      );
    for (const p of unused.values()) p.remove();
    const translating = lines.some(({ original }) => original);
    this.#automatic!.hidden = !lines.some(({ machine }) => machine);
    this.#automatic!.textContent = translating ? words.translated : words.automatic;
    this.#original!.parentElement!.hidden = !translating;
    if (following) log.scrollTop = log.scrollHeight;
  }
}
