import type { ComponentChildren, JSX } from "preact";
import { text } from "../../text/text.ts";

/** MenuItem is one button of a menu. */
export function MenuItem({
  icon,
  label,
  disabled = false,
  onClick,
}: {
  icon: ComponentChildren;
  label: string;
  disabled?: boolean;
  onClick: () => void;
}): JSX.Element {
  return (
    <button type="button" class="plain" disabled={disabled} onClick={onClick}>
      {icon}
      {label}
    </button>
  );
}

/** MoreOptions collapses the rarer actions of a sheet, which shows at most six before it. */
export function MoreOptions({ children }: { children: ComponentChildren }): JSX.Element {
  return (
    <details class="fold more-options">
      <summary>{text.create.more}</summary>
      <div class="form">{children}</div>
    </details>
  );
}
