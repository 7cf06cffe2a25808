import type { JSX } from "preact";
import { Mark } from "../ui/shared/dome.tsx";
import { brand } from "./parts.tsx";

export function Brand(): JSX.Element {
  return (
    <div class="brand">
      <Mark />
      <span>
        <bdi>{brand}</bdi>
        <small>Operator console</small>
      </span>
    </div>
  );
}
