import { expect, test } from "vitest";
import { curveOf, overlap, pointOf, stretchesOutside, stretchInside } from "./geometry.ts";
import { boxOf, labelBelow, placeLabels } from "./labels.ts";

test("the label of a hub moves to the side on which it has no edge", () => {
  const hub = { x: 0, y: 0 };
  const spokes = [90, 270, 0, 45, 315, 135, 225].map((degrees) => {
    const radians = (degrees * Math.PI) / 180;
    return { x: 200 * Math.cos(radians), y: 200 * Math.sin(radians) };
  });
  const curves = spokes.map((spoke) => curveOf(hub, spoke, 0));
  const labels = new Map([["hub", labelBelow(70)]]);
  const label = placeLabels(labels, new Map([["hub", hub]]), curves).get("hub") ?? labelBelow(70);
  const box = boxOf(hub, label);
  expect(box.right).toBeLessThan(0);
  expect(curves.filter((curve) => stretchInside(curve, box))).toEqual([]);
});

test("the labels of close neighbours do not cover each other", () => {
  const places = new Map([
    ["one", { x: 0, y: 0 }],
    ["two", { x: 55, y: 0 }],
  ]);
  const labels = new Map([...places.keys()].map((id) => [id, labelBelow(120)]));
  const placed = placeLabels(labels, places, []);
  const [one, two] = [...places].map(([id, at]) => boxOf(at, placed.get(id) ?? labelBelow(120)));
  expect(one && two && overlap(one, two)).toBe(false);
});

test.each([0, 48])("an edge with a bend of %i has a gap for each label in its way", (bend) => {
  const curve = curveOf({ x: -15, y: 0 }, { x: 315, y: 0 }, bend);
  const boxes = [200, 50].map((left) => ({ left, right: left + 40, top: -5, bottom: 40 }));
  const ends = stretchesOutside(curve, boxes).map((stretch) =>
    stretch.map((at) => Math.round(pointOf(curve, at).x)),
  );
  expect(ends).toEqual([
    [0, 50],
    [90, 200],
    [240, 300],
  ]);
});
