import { isMosaikError, MosaikError, type PeerId } from "@mosaik/primitives";
import { type Gate, missingGrant } from "@mosaik/transport";
import type { CheckedFrame } from "../engine/machine.ts";
import { type CollectionRef, inCollection, type NamedCall } from "../engine/operation.ts";
import type { Registry } from "../engine/registry.ts";
import { needsOfCall, needToRead, type Requirement } from "../engine/rights.ts";
import { type Key, prefixRange } from "../engine/table.ts";
import {
  decodeWrite,
  encodeFailure,
  headOfWrite,
  type Numbered,
  type WriteFrame,
} from "../wire.ts";

/** How many prefixes of allowed writes are remembered while one frame is checked. */
const headsMax = 8;

/** What the check of a frame has found. */
export interface FrameVerdict {
  readonly checked: CheckedFrame;
  /** True if any of its writes is authorized by a grant to change something. */
  readonly isOfWriter: boolean;
}

/** Checks the requests of one peer against its grants. Every request of a client passes through here. */
export class ClientRights {
  readonly #gate: Gate;
  readonly #registry: Registry;
  readonly #who: { readonly peer: PeerId };

  constructor(gate: Gate, registry: Registry, peer: PeerId) {
    this.#gate = gate;
    this.#registry = registry;
    this.#who = { peer };
  }

  /** A promise while the gate is reading new tickets of the peer. A refusal is not final until then. */
  get pending(): Promise<void> | undefined {
    // The grants of a peer are all read together, so any grant will do for this question.
    return this.#gate.pending(this.#who, { grant: "keep:data" });
  }

  /** Whether the peer meets a requirement at this moment. */
  meets({ anyOf }: Requirement): boolean {
    return anyOf.some((grant) => this.#gate.allows(this.#who, { grant }));
  }

  /** @throws `NOT_ALLOWED`, which names the grant, unless the peer meets all requirements. */
  check(needs: readonly Requirement[]): void {
    for (const requirement of needs) {
      if (!requirement.isOnlyForOutput && !this.meets(requirement)) throw unmetError(requirement);
    }
  }

  /**
   * Returns the requirement that the peer must meet for a watch. @throws if the collection cannot
   * exist.
   */
  needToWatch(collection: CollectionRef, prefix: Key): Requirement {
    return needToRead(prefixRange(prefix), collection, this.#registry.kindOf(collection));
  }

  /**
   * Judges each write of a frame. A refused write keeps its place, so that the other writes of the frame go ahead, and
   * a frame that is sent again gets the same outcomes.
   */
  checkFrame(frame: WriteFrame): FrameVerdict {
    if (!this.#gate.checksGrants) return { checked: { frame }, isOfWriter: true };
    const refused: Numbered[] = [];
    const blind: number[] = [];
    const allowedHeads: Uint8Array[] = [];
    let isOfWriter = false;
    const writes = frame.writes.map((write, at) => {
      // Most writes of a frame repeat one operation on one collection, and decoding them all would
      // lower the throughput.
      if (allowedHeads.some((head) => startsWith(write, head))) return write;
      let named: NamedCall | undefined;
      try {
        const needs: Requirement[] = [];
        const calls = decodeWrite(write);
        let isSameForAnyInput = calls.length === 1;
        for (named of calls) {
          const call = this.#registry.resolve(named);
          const ofCall = needsOfCall(call, this.#registry);
          this.check(ofCall);
          needs.push(...ofCall);
          isSameForAnyInput &&= typeof call.operation.needs === "string";
        }
        isOfWriter ||= needs.some(isToChange);
        if (needs.some((one) => one.isOnlyForOutput && !this.meets(one))) blind.push(at);
        const mayRemember = isSameForAnyInput && allowedHeads.length < headsMax;
        if (named !== undefined && mayRemember && at + 1 < frame.writes.length) {
          const head = headOfWrite(named);
          if (startsWith(write, head)) allowedHeads.push(head);
        }
        return write;
      } catch (error) {
        // A write that this data node cannot judge is refused here too: a later release might carry it out.
        refused.push([at, encodeRefusal(named?.collection, error)]);
        return new Uint8Array(0);
      }
    });
    const checked = {
      frame: refused.length > 0 ? { ...frame, writes } : frame,
      ...(refused.length > 0 && { refused }),
      ...(blind.length > 0 && { blind }),
    };
    return { checked, isOfWriter };
  }
}

/** The error for a requirement that is not met. */
export function unmetError({ anyOf: [grant, ...others] }: Requirement): MosaikError {
  const error = missingGrant(grant);
  if (others.length === 0) return error;
  const { code, message, detail, data } = error;
  const alternatives = others.map((other) => `"${other}"`).join(" or ");
  return new MosaikError(code, `${message}, or with ${alternatives} instead`, { detail, data });
}

/** Encodes the outcome of a request whose check has thrown. */
export function encodeRefusal(collection: CollectionRef | undefined, error: unknown): Uint8Array {
  const refusal = isMosaikError(error)
    ? error
    : new MosaikError("INVALID_VALUE", "the request is malformed", { detail: "malformed" });
  return encodeFailure(inCollection(collection, refusal));
}

function isToChange({ anyOf: [grant] }: Requirement): boolean {
  return !grant.startsWith("read:") && !grant.startsWith("list:");
}

function startsWith(bytes: Uint8Array, head: Uint8Array): boolean {
  if (bytes.length < head.length) return false;
  for (let at = 0; at < head.length; at++) if (bytes[at] !== head[at]) return false;
  return true;
}
