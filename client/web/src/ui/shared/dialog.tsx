import type { ComponentChildren, JSX } from "preact";
import { createContext, createPortal } from "preact";
import { useContext, useEffect, useId, useRef, useState } from "preact/hooks";
import { text } from "../../text/text.ts";
import { useBack } from "./hooks.ts";
import { Back, Cross } from "./icons.tsx";
import { LiveRelay } from "./live-relay.tsx";
import { Notes } from "./notes.tsx";
import { OwnMicrophone } from "./own-microphone.tsx";

/** GoBack holds the function that returns to the dialog from which the next one was opened. */
export const GoBack = createContext<(() => void) | undefined>(undefined);

const FooterElement = createContext<HTMLElement | null | undefined>(undefined);

/** Footer renders buttons below the scrolling content of the enclosing dialog, or in place outside a dialog. A submit button must name its form. */
export function Footer({ children }: { children: ComponentChildren }): JSX.Element | null {
  const element = useContext(FooterElement);
  return element === undefined ? <>{children}</> : element && createPortal(children, element);
}

/** avoidKeyboard keeps a dialog above the on-screen keyboard, which shrinks only the visual viewport. It returns a function that stops. */
function avoidKeyboard({ style }: HTMLElement): () => void {
  const visible = visualViewport!;
  const fit = () => {
    const zoomed = visible.scale > 1.01;
    style.setProperty("--above", `${zoomed ? 0 : visible.offsetTop}px`);
    style.setProperty("--below", `${zoomed ? 0 : Math.max(0, innerHeight - visible.height - visible.offsetTop)}px`);
  };
  const events = ["resize", "scroll"];
  fit();
  events.forEach((event) => visible.addEventListener(event, fit));
  return () => events.forEach((event) => visible.removeEventListener(event, fit));
}

/** reveal scrolls an element into view in the next frame, when its new content and any new footer have been rendered. */
export function reveal(element: Element | null): void {
  requestAnimationFrame(() => element?.scrollIntoView({ block: "nearest" }));
}

interface Props {
  title: ComponentChildren;
  close: () => void;
  children: ComponentChildren;
}

/**
 * Dialog is the browser's own modal dialog: it holds the focus, gives it back, and closes on Escape. A tap beside it closes it
 * too, and so does the Back button, which returns to the previous dialog if there is one.
 */
export function Dialog({ title, close, children }: Props): JSX.Element {
  const back = useContext(GoBack);
  const element = useRef<HTMLDialogElement>(null);
  const here = useRef(true);
  const id = useId();
  const [footer, setFooter] = useState<HTMLElement | null>(null);
  useBack(back ?? close);
  useEffect(() => avoidKeyboard(element.current!), []);
  useEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    (dialog?.querySelector<HTMLElement>(".field input") ?? dialog?.querySelector<HTMLElement>(".sheet-close"))?.focus(); // a form is for typing
    return () => {
      here.current = false; // what is said of the closing comes later, when another sheet may be open
      dialog?.close();
    };
  }, []);
  return (
    <dialog
      ref={element}
      class="sheet"
      aria-labelledby={id}
      onCancel={(event) => {
        event.preventDefault();
        close();
      }}
      onClose={() => here.current && close()} // a browser may close it without asking
      onClick={(event) => {
        if (event.target === element.current) close();
        // A disclosure that is open from the start also fires toggle, but must not scroll.
        const details = (event.target as Element).closest("summary")?.parentElement;
        details?.addEventListener("toggle", () => reveal(details), { once: true });
      }}
    >
      {/* A modal dialog covers the page's notes. */}
      <div class="sheet-note">
        <Notes />
      </div>
      <div class="sheet-body">
        <header class="sheet-head">
          {back && (
            <button type="button" class="round quiet sheet-back" aria-label={text.sheet.back} onClick={back}>
              <Back />
            </button>
          )}
          <h2 id={id}>{title}</h2>
          <button type="button" class="round quiet sheet-close" aria-label={text.person.close} onClick={close}>
            <Cross />
          </button>
        </header>
        <GoBack.Provider value={undefined}>
          <FooterElement.Provider value={footer}>{children}</FooterElement.Provider>
        </GoBack.Provider>
      </div>
      <div ref={setFooter} class="actions sheet-foot" />
      <OwnMicrophone />
      <LiveRelay />
    </dialog>
  );
}
