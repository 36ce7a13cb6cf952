import { isMosaikError, MosaikError, type PeerId } from "@mosaik/primitives";
import { ByteReader } from "@mosaik/primitives/internal";
import { type Gate, missingGrant, type TicketLimits } from "@mosaik/transport";
import type { CheckedFrame } from "../../engine/commands.ts";
import { joinParts, splitParts, type WriteFrame } from "../../engine/frames.ts";
import type { Reader } from "../../engine/machine.ts";
import {
  type EngineRef,
  inCollection,
  mayChangeData,
  type Requirement,
} from "../../engine/operation.ts";
import type { Registry } from "../../engine/registry.ts";
import {
  type CallTarget,
  encodeFailure,
  malformedRequest,
  readCallCount,
  readTarget,
} from "../../engine/requests.ts";
import { needsOfCall, needToRead } from "../../engine/rights.ts";
import { type Key, prefixRange } from "../../engine/table.ts";
import type { Numbered } from "../../engine/wire.ts";

/** What the check of a frame has found. */
export interface FrameVerdict {
  readonly checked: CheckedFrame;
  /** True if any of its writes is authorized by a grant to change something. */
  readonly isOfWriter: boolean;
}

/** Checks the requests of one peer against its grants. Every request of a client passes through here. */
export class ClientRights {
  /** The peer as the state machine sees it in a read. */
  readonly reader: Reader;
  readonly #gate: Gate;
  readonly #registry: Registry;
  readonly #who: { readonly peer: PeerId };

  constructor(gate: Gate, registry: Registry, peer: PeerId) {
    this.#gate = gate;
    this.#registry = registry;
    this.#who = { peer };
    this.reader = {
      peer,
      check: gate.checksGrants ? (needs) => this.check(needs) : undefined,
      givesEveryPeer: (grant) => gate.givesEveryPeer(grant),
    };
  }

  /** A promise while the gate is reading new tickets of the peer. A refusal is not final until then. */
  get pending(): Promise<void> | undefined {
    // The grants of a peer are all read together, so any grant will do for this question.
    return this.#gate.pending(this.#who, { grant: "keep:data" });
  }

  /** The limits in the peer's tickets at this moment. */
  get limits(): TicketLimits | undefined {
    return this.#gate.limitsOf(this.#who);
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
  needToWatch(collection: EngineRef, prefix: Key): Requirement {
    return needToRead(prefixRange(prefix), collection, this.#registry.kindOf(collection));
  }

  /**
   * Judges each write of a frame. A refused write keeps its place, so that the other writes of the frame go ahead, and
   * a frame that is sent again gets the same outcomes.
   */
  checkFrame(frame: WriteFrame): FrameVerdict {
    const { checksGrants } = this.#gate;
    // The limits are read first. A ticket that expires meanwhile must not leave its grants without them.
    const { limits } = this;
    const refused: Numbered[] = [];
    const withoutOutput: number[] = [];
    /** The targets that the peer may call with any input. */
    const allowed = new Set<CallTarget>();
    let isOfWriter = !checksGrants;
    const writes = splitParts(frame.writes).map((write, at) => {
      let target: CallTarget | undefined;
      try {
        const request = new ByteReader(write);
        const needs: Requirement[] = [];
        let changesData = false;
        for (let left = readCallCount(request); left > 0; left--) {
          target = readTarget(request);
          changesData ||= mayChangeData(this.#registry.operationOf(target));
          if (changesData && !checksGrants) break;
          // Most writes of a frame are one call of the same target, and their inputs need not be read here.
          if (left === 1 && allowed.has(target)) break;
          const call = this.#registry.readCall(target, request);
          if (!checksGrants) continue;
          const ofCall = needsOfCall(call, this.#registry);
          this.check(ofCall);
          needs.push(...ofCall);
          if (left === 1 && typeof call.operation.needs === "string") allowed.add(target);
        }
        if (target !== undefined && !changesData) throw onlyReads();
        isOfWriter ||= needs.some(isToChange);
        if (needs.some((one) => one.isOnlyForOutput && !this.meets(one))) withoutOutput.push(at);
        return write;
      } catch (error) {
        // A write that this data node cannot judge is refused here too: a later release might carry it out.
        refused.push([at, encodeRefusal(target?.collection, error)]);
        return new Uint8Array(0);
      }
    });
    const checked = {
      limits,
      frame: refused.length > 0 ? { ...frame, writes: joinParts(writes) } : frame,
      ...(refused.length > 0 && { refused }),
      ...(withoutOutput.length > 0 && { withoutOutput }),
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
export function encodeRefusal(collection: EngineRef | undefined, error: unknown): Uint8Array {
  const refusal = isMosaikError(error) ? error : malformedRequest();
  return encodeFailure(inCollection(collection, refusal));
}

function isToChange({ anyOf: [grant] }: Requirement): boolean {
  return !grant.startsWith("read:") && !grant.startsWith("list:");
}

/** In the log, every data node would have to carry out the reads, and again after each restart. */
function onlyReads(): MosaikError {
  const message =
    "the write consists only of reads, so it was not carried out; send each of them as a read";
  return new MosaikError("INVALID_VALUE", message);
}
