import { MosaikError } from "@mosaik/primitives";
import type { ByteReader } from "@mosaik/primitives/internal";
import { invariant } from "@mosaik/primitives/internal";
import { collectionNameMax, reservedPrefix } from "../config.ts";
import { commonOperations } from "./common-operations.ts";
import { firstLevel, type Head } from "./head.ts";
import {
  type AnyOperation,
  type EngineCall,
  type EngineRef,
  invalidInput,
  type Kind,
  type ReadContext,
} from "./operation.ts";
import type { CallTarget } from "./requests.ts";
import { attachmentSeparator, parseAttachedName, type Subject } from "./spaces/names.ts";

/** Finds the kinds and operations that requests name, and checks the requests against them. */
export class Registry {
  /** The latest level that these kinds implement. */
  readonly latestLevel: number;
  #head: Pick<Head, "level"> | undefined;
  readonly #kinds = new Map<string, { kind: Kind; operations: Map<string, AnyOperation> }>();
  /** The last lookup. Most calls of a frame have the same target, which `readTarget` returns as the same object. */
  #latest: { readonly target: CallTarget; readonly operation: AnyOperation } | undefined;

  constructor(kinds: readonly Kind[], latestLevel: number = firstLevel) {
    this.latestLevel = latestLevel;
    for (const kind of kinds) {
      const all = [...commonOperations, ...kind.operations];
      const operations = new Map(all.map((operation) => [operation.name, operation]));
      invariant(operations.size === all.length, "the operations of a kind have different names");
      this.#kinds.set(kind.name, { kind, operations });
    }
  }

  /**
   * Returns a registry for one state machine. It hides whatever is above the present level of that machine, and so
   * refuses it exactly as a release does that has never heard of it.
   */
  limitedBy(head: Pick<Head, "level">): Registry {
    const limited = new Registry([], this.latestLevel);
    for (const [name, entry] of this.#kinds) limited.#kinds.set(name, entry);
    limited.#head = head;
    return limited;
  }

  #isInForce({ since = firstLevel }: Kind | AnyOperation): boolean {
    return since <= (this.#head?.level ?? this.latestLevel);
  }

  /** @throws `INCOMPATIBLE` if a stored state is at a level that this release does not know. */
  checkLevel(level: number): void {
    if (level <= this.latestLevel) return;
    const message = `the data is at level ${level}, but this release knows only level ${this.latestLevel}: install the release that wrote it, or a later one`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }

  /** @throws `UNSUPPORTED` for an unknown kind. */
  kindNamed(name: string): Kind {
    const kind = this.#kinds.get(name)?.kind;
    if (kind === undefined || !this.#isInForce(kind)) throw unsupported(`the kind "${name}"`);
    return kind;
  }

  /** @throws `UNSUPPORTED` for an unknown kind; `INVALID_VALUE` for a name or a codec that it cannot have. */
  kindOf({ name, kind: kindName, codec }: EngineRef): Kind {
    const kind = this.kindNamed(kindName);
    if (name.length === 0 || Math.max(name.length, codec.length) > collectionNameMax) {
      const message = `its name must have 1 to ${collectionNameMax} characters, and its codec no more`;
      throw new MosaikError("INVALID_VALUE", message);
    }
    const own = kind.ownCollections;
    // A client that could create `mosaik/locks` with another kind or codec would break the locks of all nodes.
    const isFit = own?.some((one) => one.name === name && one.codec === codec);
    if (!(isFit ?? !name.startsWith(reservedPrefix))) {
      const message = `names that begin with "${reservedPrefix}" are reserved for mosaik's own collections`;
      throw new MosaikError("INVALID_VALUE", message);
    }
    // Its grants are those of a map, and must not open a consumer group or anything else.
    if (name.includes(attachmentSeparator) && !(kindName === "map" && parseAttachedName(name))) {
      const message = `only a map that is attached to another collection can have "${attachmentSeparator}" in its name`;
      throw new MosaikError("INVALID_VALUE", message);
    }
    return kind;
  }

  /** @throws the errors of `kindOf`, and `UNSUPPORTED` for an unknown operation. */
  operationOf(target: CallTarget): AnyOperation {
    if (target === this.#latest?.target) return this.#latest.operation;
    const { collection, operation: name } = target;
    const operation = this.#kinds.get(this.kindOf(collection).name)?.operations.get(name);
    if (operation === undefined || !this.#isInForce(operation))
      throw unsupported(`the operation "${name}" of a ${collection.kind}`);
    this.#latest = { target, operation };
    return operation;
  }

  /** Whether any kind stores something of a lock, an election or a schedule. */
  stores(subject: Subject, context: Pick<ReadContext, "table">): boolean {
    return [...this.#kinds.values()].some(
      ({ kind }) => this.#isInForce(kind) && kind.stores?.(subject, context),
    );
  }

  /** Whether a call runs to its end once it has begun, even if its write then exceeds the budget. */
  boundsOwnWork({ collection, operation }: EngineCall): boolean {
    if (operation.access === "read" || commonOperations.includes(operation)) return false;
    return (
      operation.allowance === "always" ||
      this.#kinds.get(collection.kind)?.kind.boundsOwnWork === true
    );
  }

  /** Reads the input that follows a target. @throws the errors of `operationOf`, and `INVALID_VALUE`. */
  readCall(target: CallTarget, reader: ByteReader): EngineCall {
    const operation = this.operationOf(target);
    try {
      return { collection: target.collection, operation, input: operation.input.read(reader) };
    } catch (error) {
      throw invalidInput(operation, error);
    }
  }
}

function unsupported(what: string): MosaikError {
  return new MosaikError(
    "UNSUPPORTED",
    `the data nodes do not know ${what}; upgrade them first, because it works only once all data nodes of the space run a release that has it`,
  );
}
