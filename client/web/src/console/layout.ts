// The geometry of the mesh diagram. Regions are circles on a ring, and each contains its nodes. All units are CSS pixels.

export interface Point {
  x: number;
  y: number;
}

export interface Circle extends Point {
  r: number;
}

/** Label is a region's name. It is rotated by angle degrees around its anchor point. */
export interface Label extends Point {
  text: string;
  angle: number;
  anchor: "start" | "middle" | "end";
}

export interface PlacedRegion extends Circle {
  name: string;
  label: Label;
  nodes: Array<Circle & { id: string }>;
}

export interface Layout {
  width: number;
  height: number;
  centre: Point;
  fontSize: number;
  regions: PlacedRegion[];
}

/** The approximate width of a character, in units of the font size. */
export const characterWidth = 0.58;
/** With more regions than this, the labels point outwards so that they do not collide. */
const horizontalLabelsMax = 6;
const labelGap = 6;

/** byName compares names so that eu-2 comes before eu-10. */
export const byName = new Intl.Collator("en", { numeric: true }).compare;

/**
 * layOut places regions and nodes in a diagram of the given width. The result depends only on the names, so nothing moves
 * when load or health changes. Regions with a common prefix, such as "eu-", are neighbours.
 */
export function layOut(nodes: ReadonlyArray<{ id: string; region: string }>, width: number): Layout {
  const names = [...new Set(nodes.map((node) => node.region))].sort(byName);
  const count = names.length;
  const radial = count > horizontalLabelsMax;
  const fontSize = radial ? (width < 480 ? 10.5 : 12.5) : 14;
  const characters = Math.floor((width * (radial ? 0.215 : 0.3)) / (fontSize * characterWidth));
  const labelWidth = Math.min(characters, Math.max(0, ...names.map((name) => name.length))) * fontSize * characterWidth;

  // outer is the distance from the centre to the far side of a region. Neighbours are 2 · ring · sine apart.
  const outer = radial ? width / 2 - labelWidth - labelGap - 2 : Math.min(width / 2 - 12, 150 + 15 * count);
  const sine = Math.sin(Math.PI / Math.max(count, 2)) * (radial ? 0.92 : 0.56);
  const r = count === 1 ? Math.min(outer, 90) : Math.min((outer * sine) / (1 + sine), 62);
  const ring = count === 1 ? 0 : outer - r;
  const angles = names.map((_, i) => (count === 2 ? Math.PI : -Math.PI / 2) + (2 * Math.PI * i) / count);

  const margin = radial ? 0 : r + fontSize + 2 * labelGap;
  const heights = angles.map((angle) => ring * Math.sin(angle));
  const top = radial ? -width / 2 : Math.min(0, ...heights) - margin;
  const bottom = radial ? width / 2 : Math.max(0, ...heights) + margin;
  const centre = { x: width / 2, y: -top };

  const regions = names.map((name, i): PlacedRegion => {
    const angle = angles[i] ?? 0;
    const circle = { ...polar(centre, ring, angle), r };
    const text = shorten(name, characters);
    const ids = nodes
      .filter((node) => node.region === name)
      .map((node) => node.id)
      .sort(byName);
    const label = radial ? radialLabel(text, polar(centre, outer + labelGap, angle), angle) : horizontalLabel(text, circle, angle, fontSize, width);
    return { name, ...circle, label, nodes: pack(ids.length, circle).map((place, j) => ({ id: ids[j] ?? "", ...place })) };
  });
  return { width, height: bottom - top, centre, fontSize, regions };
}

function polar(from: Point, distance: number, angle: number): Point {
  return { x: from.x + distance * Math.cos(angle), y: from.y + distance * Math.sin(angle) };
}

/** shorten removes the middle of a long name, because region names often differ only in their last characters. */
function shorten(name: string, length: number): string {
  if (name.length <= length) return name;
  const tail = Math.floor((length - 1) / 2);
  return `${name.slice(0, length - 1 - tail)}…${name.slice(name.length - tail)}`;
}

function radialLabel(text: string, at: Point, angle: number): Label {
  const left = Math.cos(angle) < -1e-6; // text on the left half is turned, so that it is not upside down
  return { text, ...at, angle: (angle * 180) / Math.PI - (left ? 180 : 0), anchor: left ? "end" : "start" };
}

function horizontalLabel(text: string, region: Circle, angle: number, fontSize: number, width: number): Label {
  const half = (text.length * fontSize * characterWidth) / 2;
  const offset = region.r + labelGap + fontSize / 2;
  const x = Math.min(Math.max(region.x, half), width - half);
  return { text, x, y: region.y + (Math.sin(angle) < -1e-6 ? -offset : offset), angle: 0, anchor: "middle" };
}

/** pack places equal circles inside a larger one: up to six on a ring, and more on a Fermat spiral. */
function pack(count: number, within: Circle): Circle[] {
  const room = within.r * 0.88;
  if (count === 1) return [{ x: within.x, y: within.y, r: room * 0.72 }];
  if (count <= 6) {
    const sine = Math.sin(Math.PI / count);
    const r = (room * sine) / (1 + sine);
    const first = count === 2 ? Math.PI : -Math.PI / 2;
    return Array.from({ length: count }, (_, i) => ({ ...polar(within, room - r, first + (2 * Math.PI * i) / count), r: r * 0.9 }));
  }
  const goldenAngle = Math.PI * (3 - Math.sqrt(5));
  const step = room / (Math.sqrt(count - 0.5) + 0.75); // points of this spiral are at least 1.54 steps apart
  return Array.from({ length: count }, (_, i) => ({ ...polar(within, step * Math.sqrt(i + 0.5), i * goldenAngle), r: step * 0.72 }));
}

/** chord returns the SVG path of a link between two regions, and its midpoint. On a crowded ring, links bend towards the centre. */
export function chord(layout: Layout, a: Circle, b: Circle): { path: string; middle: Point } {
  const bend = layout.regions.length > horizontalLabelsMax ? 0.62 : 0;
  const control = between(between(a, b, 0.5), layout.centre, bend);
  const edge = (circle: Circle) => polar(circle, circle.r, Math.atan2(control.y - circle.y, control.x - circle.x));
  const [from, to] = [edge(a), edge(b)];
  const text = (point: Point) => `${point.x.toFixed(1)} ${point.y.toFixed(1)}`;
  return { path: `M${text(from)}Q${text(control)} ${text(to)}`, middle: between(between(from, to, 0.5), control, 0.5) };
}

function between(a: Point, b: Point, share: number): Point {
  return { x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share };
}
