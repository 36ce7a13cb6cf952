import type { MosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";

type Phase =
  | { readonly state: "created" }
  | { readonly state: "running" }
  /** The member was closed or has failed, and its pending requests have failed with it. */
  | { readonly state: "stopped"; readonly failure: MosaikError }
  /** The member has left its pending requests to a successor, and is about to stop. */
  | { readonly state: "retiring"; readonly failure: MosaikError | undefined }
  /** The member has stopped, and a successor takes its place. */
  | { readonly state: "retired"; readonly failure: MosaikError | undefined };

/**
 * The states that a member goes through. A member never runs twice: to continue, its node creates a successor.
 *
 * ```text
 * created ──start──► running ───stop──► stopped
 *                       │ retire           │ retire
 *                       ▼                  ▼
 *                    retiring ──stop──► retired
 * ```
 */
export class MemberLifecycle {
  #phase: Phase = { state: "created" };

  get isRunning(): boolean {
    return this.#phase.state === "running";
  }

  get hasStopped(): boolean {
    return this.#phase.state === "stopped" || this.#phase.state === "retired";
  }

  get isRetired(): boolean {
    return this.#phase.state === "retired";
  }

  /** The error that new requests fail with. If a healthy member retires, they wait for its successor instead. */
  get failure(): MosaikError | undefined {
    const phase = this.#phase;
    return phase.state === "created" || phase.state === "running" ? undefined : phase.failure;
  }

  start(): void {
    invariant(this.#phase.state === "created", "a member starts only once");
    this.#phase = { state: "running" };
  }

  retire(error: MosaikError | undefined): void {
    const failure = error ?? this.failure;
    this.#phase = { state: this.hasStopped ? "retired" : "retiring", failure };
  }

  stop(error: MosaikError): void {
    const phase = this.#phase;
    switch (phase.state) {
      case "created":
      case "running":
        this.#phase = { state: "stopped", failure: error };
        return;
      case "retiring":
        this.#phase = { state: "retired", failure: phase.failure };
        return;
      case "stopped":
      case "retired":
        return; // closing a failed member must not hide why it failed
      default:
        return phase satisfies never;
    }
  }
}
