import { detached, interrupt } from "@mosaik/primitives/internal";
import type { NodeLifecycle, TerminationStep } from "./lifecycle.ts";

/** A stage of a termination. `work` means its hooks and its running handlers. */
export type TerminationStage = "work" | TerminationStep;

/** The stages up to `last`, in their order. */
export function terminationStages(last: TerminationStage): readonly TerminationStage[] {
  const stages = ["work", "hand-over", "storage", "leave"] as const;
  return stages.slice(0, stages.indexOf(last) + 1);
}

interface TerminationInit {
  readonly lifecycle: NodeLifecycle;
  /** Returns the end of `node.close()`, if that has been called. */
  readonly closed: () => Promise<void> | undefined;
}

/**
 * The shutdown of a node whose process is about to end, without a sign to the program. See `Lifecycle.isTerminating`.
 * It goes in stages, so that all nodes of a process can finish one stage before any of them begins the next.
 */
export class NodeTermination {
  readonly #init: TerminationInit;
  readonly #begun = new AbortController();
  readonly #stages = new Map<TerminationStage, Promise<void>>();

  constructor(init: TerminationInit) {
    this.#init = init;
  }

  /** Aborts when the termination begins. Unlike `node.closing`, it is only for our own servers. */
  get signal(): AbortSignal {
    return this.#begun.signal;
  }

  /** Tells the node that its process has been told to stop. See `Lifecycle.isStopping`. */
  announce(): void {
    this.#init.lifecycle.announceShutdown();
  }

  /** Tells the node that a stop signal was left to another listener. See `Lifecycle.isSignalled`. */
  noteLeftSignal(): void {
    this.#init.lifecycle.noteLeftSignal();
  }

  /** Runs all stages up to `last` that have not run yet. The `timeoutMs` of the first call applies. It never rejects. */
  async advance(last: TerminationStage, timeoutMs: number): Promise<void> {
    for (const stage of terminationStages(last)) {
      const running = this.#stages.get(stage) ?? detached(() => this.#run(stage, timeoutMs));
      this.#stages.set(stage, running);
      await running;
    }
  }

  async #run(stage: TerminationStage, timeoutMs: number): Promise<void> {
    const { lifecycle } = this.#init;
    const closed = this.#init.closed();
    if (closed !== undefined) {
      // The program closes this node itself, and gets the error. Data nodes wait, because the node may need them.
      if (stage === "storage" || stage === "leave") await closed.catch(() => {});
    } else if (stage === "work") {
      interrupt(this.#begun, new Error("the process is ending"));
      await lifecycle.beginTermination(timeoutMs);
    } else await lifecycle.runTerminationStep(stage);
  }
}
