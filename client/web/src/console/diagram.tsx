import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { compact, millis, percent, plural } from "./format.ts";
import type { NodeView, RegionLink } from "./health.ts";
import { worst } from "./health.ts";
import { useWidth } from "./hooks.ts";
import type { Circle } from "./layout.ts";
import { chord, layOut } from "./layout.ts";

/** Links are labelled with their round-trip time if at most this many are visible. */
const labelledLinksMax = 6;
/** A node is labelled with its listener count if its radius is at least this many pixels. */
const labelledRadiusMin = 15;

interface Props {
  nodes: readonly NodeView[];
  links: readonly RegionLink[];
  /** The selected region, or "". */
  selected: string;
  select: (region: string) => void;
  openNode: (id: string) => void;
}

/**
 * Diagram draws the regions, their nodes and the links between regions. It is one image to assistive technology. The lists
 * beside it offer the same information and actions to keyboard and screen reader users.
 */
export function Diagram({ nodes, links, selected, select, openNode }: Props): JSX.Element {
  const [ref, width] = useWidth();
  const [hovered, setHovered] = useState("");
  const layout = layOut(nodes, Math.max(width, 200));
  const regions = new Map(layout.regions.map((region) => [region.name, region]));
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const focus = hovered || selected;
  const inFocus = (link: RegionLink) => focus === "" || link.a === focus || link.b === focus;
  const crowded = links.length > 3 * labelledLinksMax;
  const labelled = links.filter(inFocus).length <= labelledLinksMax && !(crowded && width < 480);
  const chords = links.flatMap((link) => {
    const [a, b] = [regions.get(link.a), regions.get(link.b)];
    return a && b ? [{ link, key: `${link.a} ${link.b}`, ...chord(layout, a, b) }] : [];
  });
  const description = `Diagram of ${plural(nodes.length, "node")} in ${plural(regions.size, "region")}, with ${plural(links.length, "link")} between regions`;
  return (
    <>
      <div class="diagram" ref={ref}>
        <svg role="img" aria-label={description} viewBox={`0 0 ${layout.width} ${layout.height}`} font-size={layout.fontSize}>
          {chords.map(({ link, key, path }) => (
            <path
              key={key}
              d={path}
              class={`diagram-link ${link.tone} ${inFocus(link) ? "" : "dimmed"}`}
              stroke-width={crowded && link.tone !== "bad" && link.tone !== "warn" ? 1 : 2}
            />
          ))}
          {layout.regions.map(({ name, x, y, r, label, nodes: placed }) => (
            <g
              key={name}
              class={`diagram-region ${worst(placed.map(({ id }) => byId.get(id)?.tone ?? "good"))} ${name === selected ? "selected" : ""}`}
              onClick={() => select(name === selected ? "" : name)}
              onPointerEnter={(event) => event.pointerType === "mouse" && setHovered(name)}
              onPointerLeave={() => setHovered("")}
            >
              <title>{name}</title>
              <circle cx={x} cy={y} r={r} />
              <text transform={`translate(${label.x} ${label.y}) rotate(${label.angle})`} text-anchor={label.anchor}>
                {label.text}
              </text>
              {placed.map((place) => {
                const node = byId.get(place.id);
                return node && <NodeGlyph key={node.id} node={node} at={place} open={() => openNode(node.id)} />;
              })}
            </g>
          ))}
          {labelled &&
            chords
              .filter(({ link }) => inFocus(link))
              .map(({ link, key, middle }) => (
                <text key={key} class={`diagram-rtt ${link.tone}`} x={middle.x} y={middle.y}>
                  {link.tone === "bad" ? "down" : link.rttMs > 0 ? millis(link.rttMs) : ""}
                </text>
              ))}
        </svg>
      </div>
      <Legend />
    </>
  );
}

/** NodeGlyph draws a node as a ring that fills with its load, or as a cross if it has failed. */
function NodeGlyph({ node, at, open }: { node: Pick<NodeView, "tone" | "load" | "listeners" | "id" | "status">; at: Circle; open?: () => void }): JSX.Element {
  const stroke = Math.min(Math.max(at.r * 0.3, 2.2), 6);
  const r = at.r - stroke / 2;
  const arm = at.r * 0.36;
  const large = at.r >= 2 * labelledRadiusMin;
  // A tap on a node that is too small to aim at selects its region instead.
  const click = (event: MouseEvent) => {
    if (at.r < 8) return;
    event.stopPropagation();
    open?.();
  };
  return (
    <g class={`diagram-node ${node.tone}`} transform={`translate(${at.x} ${at.y})`} onClick={click}>
      {open && <title>{`${node.id}: ${node.status}, ${plural(node.listeners, "listener")}, load ${percent(node.load)}`}</title>}
      <circle class="disc" r={r} stroke-width={stroke} />
      {node.tone === "bad" ? (
        <path class="cross" d={`M${-arm} ${-arm}L${arm} ${arm}M${arm} ${-arm}L${-arm} ${arm}`} stroke-width={stroke * 0.65} />
      ) : (
        <>
          <circle class="gauge" r={r} stroke-width={stroke} stroke-dasharray={`${2 * Math.PI * r * Math.min(node.load, 1)} 1000`} transform="rotate(-90)" />
          {at.r >= labelledRadiusMin && (
            <text y={large ? -6 : 0} font-size={Math.min(at.r * 0.56, 19)}>
              {compact(node.listeners)}
            </text>
          )}
          {large && (
            <text class="unit" y={11} font-size={10.5}>
              {node.listeners === 1 ? "listener" : "listeners"}
            </text>
          )}
        </>
      )}
    </g>
  );
}

function Legend(): JSX.Element {
  const glyphs = [
    ["good", "Node and load"],
    ["warn", "Warning"],
    ["bad", "Failing"],
    ["idle", "Draining"],
  ] as const;
  const lines = [
    ["good", "Link"],
    ["warn", "Degraded link"],
    ["bad", "Link down"],
  ] as const;
  return (
    <ul class="legend" aria-hidden="true">
      {glyphs.map(([tone, name]) => (
        <li key={name}>
          <svg width="16" height="16">
            <NodeGlyph node={{ id: "", status: "", tone, load: 0.65, listeners: 0 }} at={{ x: 8, y: 8, r: 7.5 }} />
          </svg>
          {name}
        </li>
      ))}
      {lines.map(([tone, name]) => (
        <li key={name}>
          <svg width="24" height="16">
            <path class={`diagram-link ${tone}`} d="M1 8H23" stroke-width="2" />
          </svg>
          {name}
        </li>
      ))}
    </ul>
  );
}
