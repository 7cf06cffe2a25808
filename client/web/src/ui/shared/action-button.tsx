import type { ComponentChildren, JSX } from "preact";
import { useId } from "preact/hooks";

/** The props of the dock's main button. Other props are passed to the button element. */
interface ActionButtonProps extends Omit<JSX.IntrinsicElements["button"], "icon" | "label"> {
  icon: ComponentChildren;
  label: string;
  state?: string; // the current state, in small print below the label
}

/**
 * ActionButton is the dock's main button, which offers the user's next action. Its position does not depend on its
 * label or the language.
 */
export function ActionButton({ icon, label, state = "", class: look = "primary", ...button }: ActionButtonProps): JSX.Element {
  const id = useId();
  return (
    <button type="button" {...button} class={`act ${String(look)}`} title={label} aria-describedby={state === "" ? undefined : id}>
      <span class="act-icon">{icon}</span>
      <span class="act-words">
        <span class="act-label">{label}</span>
        {state !== "" && (
          // This is the button's accessible description, not part of its name.
          <small id={id} class="act-state" aria-hidden="true">
            {state}
          </small>
        )}
      </span>
    </button>
  );
}
