// An object's hash covers its items, with the hashes of the objects among them. That has no end for an
// object that reaches a cycle, so such a "cyclic" object adds only a marker to its parents. Afterwards,
// each cyclic object takes in the hashes of its cyclic children, for a few rounds, and the distinct
// results are summed. None of this depends on which equal objects are shared.

import { end, isObject } from "./cursor.ts";
import { Digest } from "./digest.ts";
import { LargeMap } from "./large-map.ts";
import { RecordedCursor, type Recording, recordState } from "./recording.ts";
import { comparedKind } from "./values.ts";

/** A step hashes about this many words, which takes a few milliseconds. */
const stepWords = 65_536;
/** Up to this size, hashing an object without children again costs less than remembering it. */
const forgottenWordsMax = 128;
/** How many links deep the surroundings of a cyclic object are compared. */
const rounds = 3;
const cyclicMarker = -1;

/**
 * Hashes a state by value, with its orders of iteration, and yields between steps. A string is hashed
 * in one step. The hash covers every value, but may miss that links were exchanged between cyclic
 * objects that look alike for three links.
 *
 * @returns A hash of 53 bits, and its cost as the number of words that were read. Unlike the hash, the
 * cost depends on which objects are shared, so members may disagree on it.
 * @throws `UnsupportedValueError` from the step that reaches such a value.
 */
export function* hashState(state: object): Generator<void, { hash: number; words: number }> {
  return yield* hashRecording(yield* recordState(state));
}

/** The part of {@link hashState} during which the state may change. It never throws. */
export function* hashRecording(recording: Recording): ReturnType<typeof hashState> {
  const walk = new HashWalk(recording);
  while (!walk.step()) yield;
  const { root, cyclic, words } = walk;
  return { hash: root.links ? yield* hashCyclic(root, cyclic) : root.hash, words };
}

interface Vertex {
  hash: number;
  nextHash: number;
  /** The cyclic children, in order. An object is cyclic if it has any. */
  links: Vertex[] | undefined;
}

/** An object that is being read. */
interface Visit {
  readonly cursor: RecordedCursor;
  readonly digest: Digest;
  readonly parent: Visit | undefined;
  /** It is created with the first child, since no cycle can lead back before that. */
  vertex: Vertex | undefined;
  unreadBytes: Uint8Array | undefined;
}

class HashWalk {
  readonly root: Vertex;
  readonly cyclic: Vertex[] = [];
  words = 0;
  /** The hash of each finished object, or its vertex if it is cyclic or still being read. */
  readonly #known = new LargeMap<object, Vertex | number>();
  #visit: Visit | undefined;

  constructor(recording: Recording) {
    this.root = this.#vertexOf(this.#enter(new RecordedCursor(recording)));
  }

  /** Does one step, and returns true if the walk has ended. */
  step(): boolean {
    for (const last = this.words + stepWords; this.#visit && this.words < last; ) {
      const { digest } = this.#visit;
      const before = digest.words;
      this.#advance(this.#visit);
      this.words += 1 + digest.words - before;
    }
    return !this.#visit;
  }

  #advance(visit: Visit): void {
    const bytes = visit.unreadBytes;
    if (bytes) {
      const count = Math.min(bytes.length, stepWords);
      for (let at = 0; at < count; at++) visit.digest.word(bytes[at] ?? 0);
      visit.unreadBytes = count < bytes.length ? bytes.subarray(count) : undefined;
      return;
    }
    const item = visit.cursor.next();
    if (item === end) return this.#leave(visit);
    if (isObject(item)) {
      this.#vertexOf(visit);
      const known = this.#known.get(item);
      if (known === undefined) this.#enter(visit.cursor.enter());
      else this.#addChild(visit, known);
    } else visit.digest.primitive(item);
  }

  #enter(cursor: RecordedCursor): Visit {
    const parent = this.#visit;
    const digest = new Digest().word(comparedKind(cursor.kind));
    this.#visit = { cursor, digest, parent, vertex: undefined, unreadBytes: cursor.bytes };
    return this.#visit;
  }

  #leave({ cursor, digest, parent, vertex }: Visit): void {
    const hash = digest.finish();
    if (vertex) vertex.hash = hash;
    if (vertex?.links) this.cyclic.push(vertex);
    else if (vertex || digest.words > forgottenWordsMax) this.#known.set(cursor.source, hash);
    if (parent) this.#addChild(parent, vertex?.links ? vertex : hash);
    this.#visit = parent;
  }

  #addChild(visit: Visit, child: Vertex | number): void {
    if (typeof child === "number") visit.digest.hash(child);
    else {
      visit.digest.word(cyclicMarker);
      const vertex = this.#vertexOf(visit);
      if (vertex.links) vertex.links.push(child);
      else vertex.links = [child];
    }
  }

  #vertexOf(visit: Visit): Vertex {
    if (!visit.vertex) {
      visit.vertex = { hash: 0, nextHash: 0, links: undefined };
      this.#known.set(visit.cursor.source, visit.vertex);
    }
    return visit.vertex;
  }
}

function* hashCyclic(root: Vertex, vertices: readonly Vertex[]): Generator<void, number> {
  let work = 0;
  // Following a link takes about as long as hashing eight words.
  const isStepOver = (): boolean => ++work % (stepWords / 8) === 0;
  for (let round = 0; round < rounds; round++) {
    for (const vertex of vertices) {
      const digest = new Digest().hash(vertex.hash);
      for (const link of vertex.links ?? []) {
        digest.hash(link.hash);
        if (isStepOver()) yield;
      }
      vertex.nextHash = digest.finish();
    }
    for (const vertex of vertices) {
      vertex.hash = vertex.nextHash;
      if (isStepOver()) yield;
    }
  }
  const seen = new LargeMap<number, true>();
  let sum = 0;
  for (const { hash } of vertices) {
    if (isStepOver()) yield;
    if (seen.get(hash)) continue;
    seen.set(hash, true);
    // This adds modulo 2^53 without leaving the safe integers.
    sum -= 2 ** 53 - hash;
    if (sum < 0) sum += 2 ** 53;
  }
  return new Digest().hash(root.hash).hash(sum).finish();
}
