import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { PushApi } from "../../client/push/api.ts";
import { text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";

/** FollowerCount shows how many followers the signed-in user or their show has, if that is known and at least min. */
export function FollowerCount({ min = 0, show }: { min?: number; show?: string | undefined }): JSX.Element | null {
  const app = useApp();
  const [n, setCount] = useState(-1);
  useEffect(() => void new PushApi(app.api).followers(show).then(setCount, () => undefined), []);
  return n < min ? null : <p class="soft">{text.follow.followers({ n })}</p>;
}
