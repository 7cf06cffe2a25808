import type { JSX } from "preact";
import { text } from "../../text/text.ts";
import { Dialog, Footer } from "./dialog.tsx";

/** SubmitFooter has the button that submits the form with the given ID, and a button to cancel if cancel is set. */
export function SubmitFooter({ form, label, busy, cancel }: { form: string; label: string; busy: boolean; cancel?: () => void }): JSX.Element {
  return (
    <Footer>
      {cancel && (
        <button type="button" class="plain" onClick={cancel}>
          {text.create.cancel}
        </button>
      )}
      <button type="submit" form={form} class="primary" disabled={busy}>
        {label}
      </button>
    </Footer>
  );
}

interface ConfirmProps {
  label: string;
  confirm: () => void;
  danger?: boolean;
  busy?: boolean;
  cancelLabel?: string;
  cancel: () => void;
}

/** Confirmation is a dialog that asks before an action that cannot be undone. */
export function Confirmation({ lead, ...footer }: ConfirmProps & { lead: string }): JSX.Element {
  return (
    <Dialog title={footer.label} close={footer.cancel}>
      <p>{lead}</p>
      <ConfirmFooter danger {...footer} />
    </Dialog>
  );
}

/** ConfirmFooter has the two buttons of a dialog that asks for a confirmation. */
export function ConfirmFooter({ label, confirm, danger, busy, cancelLabel = text.create.cancel, cancel }: ConfirmProps): JSX.Element {
  return (
    <Footer>
      <button type="button" class="plain" onClick={cancel}>
        {cancelLabel}
      </button>
      <button type="button" class={danger ? "danger" : "primary"} disabled={busy} onClick={confirm}>
        {label}
      </button>
    </Footer>
  );
}
