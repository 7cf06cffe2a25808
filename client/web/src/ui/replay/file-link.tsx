import type { ComponentChildren, JSX } from "preact";

/**
 * FileLink saves a file from a node. After a move to another node, the link is cross-origin and browsers ignore its download attribute.
 * The node must then answer with an attachment, and any other answer, such as an error, opens in a new tab instead of replacing the page.
 */
export function FileLink({ url, look = "link", children }: { url: string; look?: string; children: ComponentChildren }): JSX.Element {
  return (
    <a class={look} href={url} download target="_blank" rel="noopener">
      {children}
    </a>
  );
}
