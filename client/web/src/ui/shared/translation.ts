// A browser's translator replaces text nodes with elements of its own. Preact would keep updating the detached nodes, and the
// page would show old text. This hook therefore gives each run of text an element of its own, and updates it through
// textContent, which also discards the outdated translation.
import type { ComponentChild, VNode } from "preact";
import { Fragment, h, options } from "preact";
import { nameMark, withoutMarks } from "../../text/marks.ts";

/** An inline element that no style sheet selects. */
const textTag = "x-text";
/** The text of these elements is left alone, because SVG elements get textContent as an attribute. */
const svgText = new Set(["text", "tspan", "title"]);
const textAttributes = ["title", "aria-label"];

type Props = Record<string, unknown>;

/** surviveTranslation keeps the text of all components up to date in a translated page. Call it before the first render. */
export function surviveTranslation(): void {
  const next = options.vnode;
  options.vnode = (vnode) => {
    if (vnode.type === Fragment || (typeof vnode.type === "string" && !svgText.has(vnode.type))) protect(vnode as VNode<Props>);
    next?.(vnode);
  };
}

const isText = (child: unknown): child is string | number => typeof child === "string" || typeof child === "number";
const isNothing = (child: unknown): boolean => child === null || child === undefined || typeof child === "boolean";

function protect({ type, props }: VNode<Props>): void {
  for (const name of textAttributes) if (typeof props[name] === "string") props[name] = withoutMarks(props[name]);
  const children: unknown[] = Array.isArray(props.children) ? props.children : [props.children];
  if (!children.some(isText)) return;
  const runs = joinRuns(children);
  const [only, ...others] = runs.filter((child) => !isNothing(child));
  if (type !== Fragment && others.length === 0 && (type === "option" || !String(only).includes(nameMark))) {
    props["textContent"] = withoutMarks(String(only));
    props.children = undefined;
  } else props.children = runs.map((child) => (typeof child === "string" && child.trim() !== "" ? wrap(child) : child)) as ComponentChild[];
}

/** joinRuns joins adjacent texts. The other children keep their indexes, by which Preact matches them. */
function joinRuns(children: unknown[]): unknown[] {
  const joined: unknown[] = [];
  let run = -1; // the index of the current run
  for (const child of children) {
    if (isText(child) && run >= 0) joined[run] = `${joined[run] as string}${child}`;
    joined.push(!isText(child) ? child : run >= 0 ? null : String(child));
    if (isText(child) && run < 0) run = joined.length - 1;
    else if (!isText(child) && !isNothing(child)) run = -1;
  }
  return joined;
}

/** wrap returns an element for a run of text. The marked names in it are not translated. */
function wrap(run: string): ComponentChild {
  const parts = run.split(nameMark).map((textContent, i) => h(textTag, i % 2 === 1 ? { textContent, translate: false } : { textContent }));
  return parts.length === 1 ? parts[0] : h(textTag, { key: run }, parts); // a translator may reorder the parts, so they are never reused
}
