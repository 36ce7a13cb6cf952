import { encodeHex, onAbort } from "@mosaik/primitives/internal";
import type { NamedCall } from "../../machine/named-call.ts";
import { copyPlain } from "../../machine/plain-state/copy.ts";
import { findDifference } from "../../machine/plain-state/difference.ts";
import { encodeState } from "../../machine/plain-state/encode.ts";
import { copyIfTree, copyTree, noTree } from "../../machine/plain-state/tree.ts";
import type { Replica } from "../../replica/replica.ts";

export type QueriedReplica = Replica<unknown, unknown, NamedCall, unknown>;

/** An answer that never changes, because readers get only copies of it. */
export class SharedAnswer {
  readonly #value: unknown;
  readonly #isTree: boolean;
  /** How many answers the query had before. Each differs from the answer before it. */
  readonly #number: number;

  constructor(live: unknown, previous: SharedAnswer | undefined) {
    const tree = copyIfTree(live);
    this.#isTree = tree !== noTree;
    this.#value = this.#isTree ? tree : copyPlain(live, "answer");
    this.#number = previous ? previous.#number + 1 : 0;
  }

  copy(): unknown {
    return this.#isTree ? copyTree(this.#value) : copyPlain(this.#value, "answer");
  }

  equals(value: unknown): boolean {
    try {
      return findDifference({ value: this.#value }, { value }) === undefined;
    } catch {
      return false; // the value is not plain data, which the attempt to copy it reports
    }
  }

  /** A slow reader may have missed that the answer has changed and changed back. */
  differsFrom(earlier: SharedAnswer): boolean {
    return this.#number === earlier.#number + 1 || !this.equals(earlier.#value);
  }
}

/** A query that runs at most once for each state, however many watches read it. */
export class SharedQuery {
  readonly #call: NamedCall;
  #answer: SharedAnswer | undefined;
  /** The reference is weak, so that a paused reader does not keep a replaced state in memory. */
  #machine: WeakRef<object> | undefined;
  #position = 0;

  constructor(call: NamedCall) {
    this.#call = call;
  }

  /** Returns the same object until the answer differs. @throws errors of the machine, or `UnsupportedValueError`. */
  read(replica: QueriedReplica): SharedAnswer {
    const { machine, position } = replica.state;
    const isSameMachine = machine === this.#machine?.deref();
    if (this.#answer && isSameMachine && position === this.#position) return this.#answer;
    const live = replica.liveAnswer(this.#call);
    if (!this.#answer?.equals(live)) this.#answer = new SharedAnswer(live, this.#answer);
    if (!isSameMachine) this.#machine = new WeakRef(machine);
    this.#position = position;
    return this.#answer;
  }
}

/** The queries that are being watched on a member, through any of its handles. */
export class SharedQueries {
  readonly #queries = new Map<string, { readonly query: SharedQuery; watches: number }>();

  /** Returns the query for a watch that lasts until `ended` aborts. */
  join(call: NamedCall, ended: AbortSignal): SharedQuery {
    const key = keyOf(call);
    if (key === undefined) return new SharedQuery(call);
    // The input is copied, so that the first caller cannot change what the others watch.
    const shared = this.#queries.get(key) ?? {
      query: new SharedQuery(copyPlain(call, "query")),
      watches: 0,
    };
    this.#queries.set(key, shared);
    shared.watches++;
    onAbort(ended, () => {
      if (--shared.watches === 0) this.#queries.delete(key);
    });
    return shared.query;
  }
}

/** Returns `undefined` if the input is not plain data, and so cannot be compared. */
function keyOf(call: NamedCall): string | undefined {
  try {
    return Array.from(encodeState(call), (chunk) => encodeHex(chunk)).join("");
  } catch {
    return undefined;
  }
}
