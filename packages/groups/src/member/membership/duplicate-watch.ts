import type { DuplicateNode } from "@mosaik/discovery";
import { condition, MosaikError } from "@mosaik/primitives";
import type { MemberInit } from "../member-init.ts";
import type { RaftDriver } from "../raft-driver.ts";

interface DuplicateWatchInit
  extends Pick<
    MemberInit,
    "context" | "discovery" | "identity" | "kind" | "isVolatile" | "predecessor"
  > {
  readonly driver: RaftDriver;
  /** Called when this member must stop until the other node is gone. */
  readonly mustStop: (error: MosaikError, mayContinue: Promise<void>) => void;
}

/** Watches for another node with this node's identity, such as a clone of this machine. */
export class DuplicateWatch {
  readonly #init: DuplicateWatchInit;
  #hasRival: boolean;
  #subscription: Disposable | undefined;
  #isClosed = false;

  constructor(init: DuplicateWatchInit) {
    this.#init = init;
    this.#hasRival = init.predecessor?.hadDuplicate === true;
  }

  /** True while there is a node that may have confirmed entries in this member's name. */
  get hasRival(): boolean {
    return this.#hasRival;
  }

  start(): void {
    const { context, discovery } = this.#init;
    this.#subscription = discovery.duplicate.subscribe(() => this.#review());
    context.clock.soon(() => this.#review());
  }

  close(): void {
    this.#isClosed = true;
    this.#subscription?.[Symbol.dispose]();
  }

  #review(): void {
    if (this.#isClosed) return;
    const { discovery, driver, kind, isVolatile } = this.#init;
    const other = discovery.duplicate.value;
    const hadRival = this.#hasRival;
    this.#hasRival = other !== undefined && this.#isRival(other);
    if (other === undefined || !this.#hasRival) return;
    if (!hadRival && !isVolatile && kind !== "observer") driver.post({ kind: "duplicate-met" });
    if (givesWay(other)) this.#giveWay(other);
  }

  /** False for a node that is not in the group, such as a script that only borrows the key. */
  #isRival({ otherOffers }: DuplicateNode): boolean {
    const { kind, identity } = this.#init;
    if (kind === "observer") return true; // observers do not announce their groups, so we cannot tell
    const groups = otherOffers.get("group.member");
    return groups === "many" || groups?.has(identity.announced) === true;
  }

  #giveWay({ otherAddresses }: DuplicateNode): void {
    const { discovery, identity, kind, mustStop } = this.#init;
    const isResolved = condition(
      discovery.duplicate,
      (other) => other === undefined || !this.#isRival(other) || !givesWay(other),
    );
    const mayContinue = Promise.resolve(isResolved).catch(() => {});
    if (kind !== "observer") {
      // Keep announcing the group, because the other node may not have seen yet that we were a member.
      const offer = discovery.offer("group.member", identity.announced);
      void mayContinue.then(() => offer[Symbol.dispose]());
    }
    const reason =
      `another node with the secret key of this one runs at ${otherAddresses.join(" ")}; stop ` +
      "one of them, and start it with a key and a folder of its own";
    mustStop(new MosaikError("HALTED", reason, { data: { reason } }), mayContinue);
  }
}

/** True if this node must stop. The two nodes compare their addresses, so exactly one of them continues. */
function givesWay({ addresses, otherAddresses }: DuplicateNode): boolean {
  const [own = "", other = ""] = [addresses, otherAddresses].map((list) => [...list].sort()[0]);
  return own >= other;
}
