import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { text } from "../../text/text.ts";

/** About shows the first two lines of a room's description, and the rest on request. */
export function About({ words }: { words: string }): JSX.Element {
  const element = useRef<HTMLParagraphElement>(null);
  const [more, setMore] = useState(false); // there is more than is shown
  const [whole, setWhole] = useState(false);
  useLayoutEffect(() => {
    const { current } = element;
    if (!current || whole) return;
    const look = () => setMore(current.scrollHeight > current.clientHeight + 1);
    const observer = new ResizeObserver(look);
    observer.observe(current);
    look();
    return () => observer.disconnect();
  }, [words, whole]);
  return (
    <>
      <p ref={element} class={whole ? "about" : "about brief"} dir="auto">
        {words}
      </p>
      {more && !whole && (
        <button type="button" class="link" onClick={() => setWhole(true)}>
          {text.lobby.more}
        </button>
      )}
    </>
  );
}
