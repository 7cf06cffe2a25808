import type { ComponentChildren, JSX } from "preact";
import { createContext } from "preact";
import { useContext, useEffect, useId, useRef } from "preact/hooks";
import { text } from "../../text/text.ts";
import { Back, Cross } from "./icons.tsx";
import { Notes } from "./notes.tsx";
import { OwnMicrophone } from "./own-microphone.tsx";

/** GoBack holds the function that returns to the dialog from which the next one was opened. */
export const GoBack = createContext<(() => void) | undefined>(undefined);

interface Props {
  title: ComponentChildren;
  close: () => void;
  footer?: ComponentChildren; // buttons that stay in view while the content scrolls
  children: ComponentChildren;
}

/**
 * Dialog is the browser's own modal dialog: it holds the focus, gives it back, and closes on Escape; a tap beside it closes
 * it too.
 */
export function Dialog({ title, close, footer, children }: Props): JSX.Element {
  const back = useContext(GoBack);
  const element = useRef<HTMLDialogElement>(null);
  const here = useRef(true);
  const id = useId();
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
      }}
    >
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
        <GoBack.Provider value={undefined}>{children}</GoBack.Provider>
        {/* While a modal dialog is open, the page behind it is neither seen nor said. */}
        <div role="status">
          <Notes />
        </div>
      </div>
      {footer && <div class="actions sheet-foot">{footer}</div>}
      <OwnMicrophone />
    </dialog>
  );
}
