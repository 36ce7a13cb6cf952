import { type PeerId, seededRandom } from "@mosaik/primitives";

/**
 * A position in a space whose distances are round-trip times. Two nodes can tell from their
 * coordinates how far apart they are, without a connection. All fields except `error` are in
 * milliseconds.
 */
export interface NetworkCoordinate {
  readonly position: readonly number[];
  /** The node's own contribution to every round trip, such as the latency of its access line. */
  readonly height: number;
  /** A correction for routes that do not fit into the space. Each end contributes half of it. */
  readonly adjustment: number;
  /** Expected relative error, from 0 to {@link errorMax}. */
  readonly error: number;
}

/**
 * The number of dimensions of the space. With more dimensions, nodes that measure few peers take
 * longer to find their position. With four, the nodes of one region seemed 25 ms apart after three
 * minutes, instead of 16 ms.
 */
const dimensions = 2;
/** The error of a node that has measured nothing. */
const errorMax = 1.5;
/** The largest error at which a coordinate is useful to other nodes. */
const settledError = 0.5;
/** The fraction of a difference by which one measurement changes the position and the error. */
const sensitivity = 0.25;
/**
 * The shortest round trip, in milliseconds. Two equal clock readings would otherwise make relative
 * errors infinite.
 */
const rttMinMs = 0.01;
/** The smallest height in milliseconds, so that two nodes are never at a distance of 0. */
const heightMin = 0.01;
/** The largest value in a coordinate, in milliseconds. No round trip on Earth takes as long. */
const valueMax = 100_000;
/**
 * The distance from the origin at which the pull towards the origin is one millisecond. This pull
 * keeps the whole network from drifting.
 */
const gravityMs = 2_000;
/**
 * The number of recent measurements of one peer. Only the shortest counts, because the others may
 * have waited for a busy processor.
 */
const samplesMax = 4;
/** The number of measurements over which the adjustment is averaged. */
const adjustmentsMax = 20;
/**
 * For how many peers the last measurement is remembered, and how many of those measurements are
 * applied again with each new measurement. A node measures only a few peers at a time, and these
 * alone would allow several positions.
 */
const rememberedMax = 32;
const repeatedMax = 4;
/**
 * A peer's measurement is forgotten after this many further measurements, which is about ten
 * minutes.
 */
const forgottenAfter = 2_000;
/** Numbers in an encoded coordinate. */
const numbers = dimensions + 3;

/** Bytes of an encoded coordinate. */
const coordinateBytes: number = 4 * numbers;

/**
 * The network coordinate of this node, which each measured round trip moves. It uses Vivaldi with
 * height (Dabek et al. 2004), the adjustment of Lee et al. 2006, and the shortest of the last
 * samples as in Ledlie et al. 2007.
 *
 * Invariants:
 * 1. The same measurements in the same order give the same coordinate.
 * 2. A measurement moves the node by a quarter of the difference at a time, whatever a peer says.
 */
export class CoordinateEstimator {
  /** The current coordinate. */
  current: NetworkCoordinate;
  /** The coordinate, once it is accurate enough to be useful to other nodes. */
  settled: NetworkCoordinate | undefined;
  /** The last measurements, the newest last. */
  readonly #remembered = new Map<PeerId, Measurement>();
  #adjustments: number[] = [];
  #count = 0;

  constructor(peer: PeerId) {
    // Nodes begin at different points, so that each knows the direction to another.
    const random = seededRandom(Number.parseInt(peer.slice(0, 8), 16));
    const position = Array.from({ length: dimensions }, () => random.next() - 0.5);
    this.current = { position, height: heightMin, adjustment: 0, error: errorMax };
  }

  /** Moves this node after a round trip to a peer at `at`. */
  measured(peer: PeerId, roundTripMs: number, at: NetworkCoordinate): void {
    const rttsMs = [...(this.#remembered.get(peer)?.rttsMs ?? []), roundTripMs].slice(-samplesMax);
    const rttMs = Math.max(rttMinMs, Math.min(...rttsMs));
    this.#count++;
    this.#remembered.delete(peer);
    this.#remembered.set(peer, { rttsMs, rttMs, at, number: this.#count });
    const [oldest] = this.#remembered;
    const isOld = oldest !== undefined && oldest[1].number < this.#count - forgottenAfter;
    if (oldest && (isOld || this.#remembered.size > rememberedMax))
      this.#remembered.delete(oldest[0]);
    this.#move(rttMs, at);
    const earlier = [...this.#remembered.values()];
    for (let each = 0; each < repeatedMax; each++) {
      const again = earlier[(this.#count * repeatedMax + each) % earlier.length];
      if (again !== undefined) this.#move(again.rttMs, again.at);
    }
  }

  /**
   * True if the estimates that other nodes make from an earlier coordinate of this node, or without
   * any coordinate, are now noticeably wrong. That means wrong by a fifth and by a millisecond.
   */
  isOutdated(earlier: NetworkCoordinate | undefined): boolean {
    const now = this.settled;
    if (now === undefined || earlier === undefined) return now !== earlier;
    let [total, wrong] = [0, 0];
    for (const { at } of this.#remembered.values()) {
      const rttMs = estimateRoundTripMs(now, at);
      total += rttMs;
      wrong += Math.abs(rttMs - estimateRoundTripMs(earlier, at));
    }
    return wrong > Math.max(this.#remembered.size, 0.2 * total);
  }

  #move(rttMs: number, at: NetworkCoordinate): void {
    const own = this.current;
    const distance = distanceOf(own, at);
    const weight = own.error / Math.max(own.error + at.error, Number.EPSILON);
    const wrong = Math.abs(distance - rttMs) / rttMs;
    const step = sensitivity * weight;
    const error = Math.min(errorMax, wrong * step + own.error * (1 - step));
    const pushed = pushedFrom(own, at, step * (rttMs - distance));
    const pull = Math.min(1, lengthOf(pushed.position) / gravityMs ** 2);
    const position = pushed.position.map((value) => value * (1 - pull));
    this.#adjustments.push(rttMs - distanceOf({ position, height: pushed.height }, at));
    if (this.#adjustments.length > adjustmentsMax) this.#adjustments.shift();
    const sum = this.#adjustments.reduce((total, each) => total + each, 0);
    const adjustment = sum / (2 * this.#adjustments.length);
    this.current = { position, height: pushed.height, adjustment, error };
    this.settled = error < settledError ? this.current : undefined;
  }
}

/**
 * The last round trips to a peer in milliseconds, the shortest of them, and the peer's coordinate
 * at that time.
 */
interface Measurement {
  readonly rttsMs: readonly number[];
  readonly rttMs: number;
  readonly at: NetworkCoordinate;
  readonly number: number;
}

/** Estimates the round-trip time between two nodes, in milliseconds. */
export function estimateRoundTripMs(one: NetworkCoordinate, other: NetworkCoordinate): number {
  const distance = distanceOf(one, other);
  const adjusted = distance + one.adjustment + other.adjustment;
  return adjusted > 0 ? adjusted : distance;
}

/**
 * True if a peer that is `rttMs` away should be told that this node has moved, or that its
 * coordinate has become more accurate.
 */
export function hasMoved(from: NetworkCoordinate, to: NetworkCoordinate, rttMs: number): boolean {
  const moved =
    lengthOf(to.position.map((value, at) => value - (from.position[at] ?? 0))) +
    Math.abs(to.height - from.height) +
    Math.abs(to.adjustment - from.adjustment);
  return moved > 0.05 + 0.02 * rttMs || Math.abs(to.error - from.error) > 0.1;
}

/** Encodes a coordinate as 32-bit floating-point numbers. */
export function encodeCoordinate(coordinate: NetworkCoordinate): Uint8Array {
  const { position, height, adjustment, error } = coordinate;
  const view = new DataView(new ArrayBuffer(coordinateBytes));
  [...position, height, adjustment, error].forEach((value, at) => {
    view.setFloat32(4 * at, value, true);
  });
  return new Uint8Array(view.buffer);
}

/** Decodes a coordinate. Returns `undefined` if the bytes are not a valid coordinate. */
export function decodeCoordinate(bytes: Uint8Array): NetworkCoordinate | undefined {
  if (bytes.byteLength !== coordinateBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const values = Array.from({ length: numbers }, (_, at) => view.getFloat32(4 * at, true));
  const position = values.slice(0, dimensions);
  const [height = 0, adjustment = 0, error = 0] = values.slice(dimensions);
  const isValid = values.every((value) => Math.abs(value) <= valueMax); // false for NaN
  if (!isValid || height < 0 || error < 0 || error > errorMax) return undefined;
  return { position, height, adjustment, error };
}

function lengthOf(vector: readonly number[]): number {
  return Math.hypot(...vector);
}

type CoordinatePoint = Pick<NetworkCoordinate, "position" | "height">;

/** The distance in the space, without adjustments. */
function distanceOf(one: CoordinatePoint, other: CoordinatePoint): number {
  const apart = one.position.map((value, at) => value - (other.position[at] ?? 0));
  return lengthOf(apart) + one.height + other.height;
}

/**
 * Moves a node away from another node by `push` milliseconds, or towards it if `push` is negative.
 */
function pushedFrom(own: CoordinatePoint, other: CoordinatePoint, push: number): CoordinatePoint {
  const apart = own.position.map((value, at) => value - (other.position[at] ?? 0));
  const length = Math.max(lengthOf(apart), Number.EPSILON);
  const part = push / (length + own.height + other.height);
  return {
    position: own.position.map((value, at) => value + (apart[at] ?? 0) * part),
    height: Math.max(heightMin, own.height + (own.height + other.height) * part),
  };
}
