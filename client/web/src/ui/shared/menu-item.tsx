import type { ComponentChildren, JSX } from "preact";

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
