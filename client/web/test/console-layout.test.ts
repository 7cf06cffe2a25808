import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Circle, Label, Point } from "../src/console/layout.ts";
import { characterWidth, chord, layOut } from "../src/console/layout.ts";

/** mesh returns nodes for regions of the given sizes. */
function mesh(sizes: number[], prefix = "region"): Array<{ id: string; region: string }> {
  return sizes.flatMap((size, i) => Array.from({ length: size }, (_, j) => ({ id: `${prefix}-${i}-${j}`, region: `${prefix}-${i}` })));
}

const distance = (a: Point, b: Point) => Math.hypot(a.x - b.x, a.y - b.y);

function assertApart(circles: Circle[], what: string): void {
  circles.forEach((a, i) => circles.slice(0, i).forEach((b, j) => assert.ok(distance(a, b) >= a.r + b.r, `${what}: circles ${i} and ${j} overlap`)));
}

/** glyphs returns the centre of each character of a label. */
function glyphs(label: Label, fontSize: number): Point[] {
  const start = { start: 0, middle: -0.5, end: -1 }[label.anchor] * label.text.length;
  const radians = (label.angle * Math.PI) / 180;
  return [...label.text].map((_, i) => {
    const along = (start + i + 0.5) * fontSize * characterWidth;
    return { x: label.x + along * Math.cos(radians), y: label.y + along * Math.sin(radians) };
  });
}

describe("the mesh diagram", () => {
  test("nothing overlaps or leaves the diagram", () => {
    for (const width of [256, 326, 480, 680]) {
      for (let regions = 1; regions <= 24; regions++) {
        for (const prefix of ["eu", "northamerica-northeast"]) {
          const what = `${regions} regions named ${prefix} at ${width} px`;
          const nodes = mesh(
            Array.from({ length: regions }, (_, i) => [3, 1, 2, 6, 7, 40][i % 6] ?? 1),
            prefix,
          );
          const layout = layOut(nodes, width);
          const inside = (p: Point, r: number) => p.x >= r && p.y >= r && p.x <= width - r && p.y <= layout.height - r;
          assert.deepEqual(
            layout.regions.flatMap((region) => region.nodes.map((node) => node.id)),
            nodes.map((node) => node.id),
            what,
          );
          assertApart(layout.regions, what);
          for (const region of layout.regions) {
            assert.ok(inside(region, region.r), `${what}: ${region.name} is outside`);
            assertApart(region.nodes, `${what}, ${region.name}`);
            for (const node of region.nodes) assert.ok(node.r > 0 && distance(node, region) + node.r <= region.r, `${what}: ${node.id} is outside its region`);
            const others = layout.regions.filter((other) => other !== region).flatMap((other) => glyphs(other.label, layout.fontSize));
            for (const glyph of glyphs(region.label, layout.fontSize)) {
              assert.ok(inside(glyph, 2), `${what}: the label of ${region.name} is cut off`);
              assert.ok(
                layout.regions.every((other) => distance(glyph, other) > other.r),
                `${what}: the label of ${region.name} covers a region`,
              );
              assert.ok(
                others.every((other) => distance(glyph, other) > layout.fontSize * 0.7),
                `${what}: the label of ${region.name} touches another`,
              );
            }
          }
        }
      }
    }
  });

  test("60 nodes in 20 regions are visible on a phone", () => {
    const { regions, fontSize } = layOut(
      mesh(
        Array.from({ length: 20 }, () => 3),
        "ap-south",
      ),
      326,
    );
    assert.ok(fontSize >= 10);
    for (const region of regions) {
      assert.equal(region.label.text, region.name);
      assert.ok(Math.abs(region.label.angle) <= 90.001, `${region.name} is upside down`);
      for (const node of region.nodes) assert.ok(node.r >= 4, `${node.id} has a radius of ${node.r}`);
    }
  });

  test("shortened names stay distinct", () => {
    const { regions } = layOut(
      mesh(
        Array.from({ length: 12 }, () => 1),
        "northamerica-northeast",
      ),
      326,
    );
    assert.equal(new Set(regions.map((region) => region.label.text)).size, 12);
  });

  test("the order of the nodes does not matter", () => {
    const nodes = mesh([3, 1, 12, 2]);
    assert.deepEqual(layOut(nodes.toReversed(), 500), layOut(nodes, 500));
  });

  test("an empty mesh has a finite size", () => {
    const { regions, height } = layOut([], 500);
    assert.deepEqual(regions, []);
    assert.ok(Number.isFinite(height));
  });

  test("a link starts and ends at the edges of its regions", () => {
    for (const count of [2, 3, 20]) {
      const layout = layOut(mesh(Array.from({ length: count }, () => 1)), 600);
      const [first, ...others] = layout.regions;
      assert.ok(first);
      for (const other of others) {
        const path: string = chord(layout, first, other).path;
        const [x0 = 0, y0 = 0, , , x1 = 0, y1 = 0] = path.split(/[MQ ]/).slice(1).map(Number);
        assert.ok(Math.abs(distance({ x: x0, y: y0 }, first) - first.r) < 0.1);
        assert.ok(Math.abs(distance({ x: x1, y: y1 }, other) - other.r) < 0.1);
      }
    }
  });
});
