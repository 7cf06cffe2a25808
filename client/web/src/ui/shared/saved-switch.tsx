import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useBusy } from "./hooks.ts";

interface Props {
  label: string;
  lead: string;
  checked: boolean;
  save: (checked: boolean) => Promise<unknown>;
}

/** SavedSwitch is a switch whose state is on the node. It shows the user's choice while that is being saved. */
export function SavedSwitch({ label, lead, checked, save }: Props): JSX.Element {
  const [, run] = useBusy();
  const [chosen, choose] = useState<boolean>();
  const change = async (next: boolean) => {
    choose(next);
    await run(() => save(next));
    choose(undefined);
  };
  return (
    <label class="check">
      <input type="checkbox" role="switch" checked={chosen ?? checked} onChange={(event) => void change(event.currentTarget.checked)} />
      <span>
        {label}
        <small class="soft">{lead}</small>
      </span>
    </label>
  );
}
