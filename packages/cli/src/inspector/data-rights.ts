import { MosaikError } from "@mosaik/primitives";
import { Deadline } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { dataAccessOf } from "mosaik/internal";
import { inspectorLimits } from "./config.ts";
import type { DataRight, InspectorNode } from "./procedure.ts";

type DataAccess = Awaited<ReturnType<typeof dataAccessOf>>;

/** Checks what the server's node may do with stored data, by the same rule as the command line. */
export class DataRights {
  readonly #node: InspectorNode;
  readonly #readKey: string | undefined;
  #last: { readonly at: number; readonly access: Promise<DataAccess> } | undefined;

  constructor(node: InspectorNode, readKey: string | undefined) {
    this.#node = node;
    this.#readKey = readKey;
  }

  /** @throws `NOT_ALLOWED` if the node lacks the right, or the reason why the data nodes cannot be asked. */
  async check(right: DataRight): Promise<void> {
    if (right === "none") return;
    const now = systemClock.monotonic();
    if (this.#last === undefined || now - this.#last.at > inspectorLimits.rightsMs) {
      this.#last = { at: now, access: this.#ask() };
    }
    const last = this.#last;
    const { mayRead, mayAct } = await last.access.catch((error: unknown) => {
      if (this.#last === last) this.#last = undefined; // A data node may be back at the next call.
      throw error;
    });
    if (right === "read" && !mayRead) {
      const message = "The inspector's node may list the stored data, but it may not read it.";
      throw new MosaikError("NOT_ALLOWED", message, { detail: "diagnostics-grant" });
    }
    if (right === "act" && !mayAct) {
      const message =
        "The inspector's node is not an operator. It needs the grant operate:node, or the secret if the data nodes have no other key. If they have no key at all and no openNetwork, run it as their user on their machine.";
      throw new MosaikError("NOT_ALLOWED", message, { detail: "diagnostics-grant" });
    }
  }

  async #ask(): Promise<DataAccess> {
    using deadline = new Deadline(systemClock, inspectorLimits.openTimeoutMs, {
      reason: () => new MosaikError("UNAVAILABLE", "no data node answers"),
    });
    return await dataAccessOf(this.#node, { readKey: this.#readKey, signal: deadline.signal });
  }
}
