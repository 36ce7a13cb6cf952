import { type Box, type Curve, overlap, type Place, stretchInside } from "./geometry.ts";

/** Half the height of a label with its padding, and the padding at its sides. */
const halfHeight = 9;
const padding = 3;
/** Half the side of the square that a node takes up with its crown. */
const nodeHalf = 15;

/** The distances from the centre of a node to its label that are tried, the nearest first. */
const distances = [17, 25];
/** The directions that are tried, in degrees from the right towards the bottom, the preferred first. */
const directions = [90, 270, 0, 180, 45, 135, 315, 225, 68, 112, 292, 248, 22, 158, 338, 202];

/** What a spot costs. Covering a node or another label is worse than crossing edges, which can be interrupted. */
const costs = { edge: 1, neighbour: 4, covered: 1_000 } as const;
/** A label that is this close to another node could be taken for that node's. */
const neighbourHalf = 28;

/** The label of a node: the width of its text, and the offset of its centre from that of the node. */
export interface Label {
  readonly width: number;
  readonly offset: Place;
}

/** A label below its node, where it stands until it is placed. */
export function labelBelow(width: number): Label {
  return labelAt(width, 90, distances[0] ?? 0);
}

/** The box that a label takes up, with its padding. */
export function boxOf(node: Place, { width, offset }: Label): Box {
  const centre = { x: node.x + offset.x, y: node.y + offset.y };
  return around(centre, width / 2 + padding, halfHeight);
}

/**
 * Moves each label to the first spot around its node that is free of edges, nodes and other labels. In a dense graph
 * there may be none. The label then takes the spot with the fewest edges, and those are drawn with a gap.
 */
export function placeLabels(
  labels: ReadonlyMap<string, Label>,
  places: ReadonlyMap<string, Place>,
  curves: readonly Curve[],
): Map<string, Label> {
  const placed = new Map<string, Label>();
  const taken: Box[] = [];
  for (const [id, { width }] of labels) {
    const node = places.get(id);
    let best = { label: labelBelow(width), cost: Number.POSITIVE_INFINITY };
    placed.set(id, best.label);
    if (node === undefined) continue;

    const reach = Math.max(...distances) + 2 * padding;
    const area = around(node, reach + width, reach + 2 * halfHeight);
    const edges = curves.filter((curve) => stretchInside(curve, area) !== undefined);
    const others = [...places.values()].filter(
      (other) => other !== node && overlap(area, around(other, neighbourHalf)),
    );
    const boxes = [...taken, ...others.map((other) => around(other, nodeHalf))].filter((box) =>
      overlap(area, box),
    );
    const costOf = (box: Box): number =>
      costs.edge * edges.filter((curve) => stretchInside(curve, box) !== undefined).length +
      costs.neighbour *
        others.filter((other) => overlap(box, around(other, neighbourHalf))).length +
      costs.covered * boxes.filter((other) => overlap(box, other)).length;

    for (const distance of distances) {
      for (const direction of directions) {
        if (best.cost === 0) break;
        const label = labelAt(width, direction, distance);
        const cost = costOf(boxOf(node, label));
        if (cost < best.cost) best = { label, cost };
      }
    }
    placed.set(id, best.label);
    taken.push(boxOf(node, best.label));
  }
  return placed;
}

/** A label that touches a circle around its node in the given direction, and lies outside of that circle. */
function labelAt(width: number, degrees: number, distance: number): Label {
  const radians = (degrees * Math.PI) / 180;
  const [dx, dy] = [Math.cos(radians), Math.sin(radians)];
  const side = (share: number): number => (Math.abs(share) < 0.01 ? 0 : Math.sign(share));
  const x = dx * distance + side(dx) * (width / 2 + padding);
  return { width, offset: { x, y: dy * distance + side(dy) * halfHeight } };
}

function around({ x, y }: Place, across: number, down = across): Box {
  return { left: x - across, top: y - down, right: x + across, bottom: y + down };
}
