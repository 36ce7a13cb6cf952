// The candidate's side of an election with `spread`. The data nodes rank the candidates (`engine/lock/operations.ts`).
// A candidate only says when it is ready, and a leader steps down when its claim says that it is outranked.
import type { Timer } from "@mosaik/primitives";
import { backoffMs } from "@mosaik/primitives/internal";
import { retryBackoff, spreading } from "../../config.ts";
import { type Claim, declareReady, type Standing } from "../../engine/lock/operations.ts";
import { call } from "../../engine/operation.ts";
import type { KeyspaceClient } from "../client.ts";
import { followClaim, type QueuedClaim } from "./acquire.ts";

/**
 * When a candidate may take an election from its leader: once it has stood for a while without a break, and
 * not soon after its function has thrown. So a process in a crash loop, or with a broken function, displaces nobody.
 */
export class Readiness {
  readonly #client: KeyspaceClient;
  /** These two times are in milliseconds of the monotonic clock. */
  #standsSinceMs = Number.POSITIVE_INFINITY;
  #unreadyUntilMs = Number.NEGATIVE_INFINITY;

  constructor(client: KeyspaceClient) {
    this.#client = client;
  }

  get standing(): Standing {
    return this.#leftMs <= 0 ? "ready" : "unready";
  }

  get #leftMs(): number {
    const readyAtMs = Math.max(this.#standsSinceMs + spreading.readyAfterMs, this.#unreadyUntilMs);
    return readyAtMs - this.#client.context.clock.monotonic();
  }

  /** Records that the candidate has joined the queue. Until the result is disposed, it declares itself ready when it is. */
  stand(place: QueuedClaim, queuedAs: Standing | undefined): Disposable | undefined {
    const { clock, random } = this.#client.context;
    this.#standsSinceMs = Math.min(this.#standsSinceMs, clock.monotonic());
    if (queuedAs === "ready" || place.token !== null) return undefined;
    const { collection, name, lease } = place;
    let timer: Timer | undefined;
    const declare = (failures: number): void => {
      this.#client.run(call(collection, declareReady, { name, lease: lease.id })).catch(() => {
        if (timer === undefined) return;
        timer = clock.after(backoffMs(retryBackoff, failures, random), () => declare(failures + 1));
      });
    };
    timer = clock.after(Math.max(0, Math.ceil(this.#leftMs)), () => declare(1));
    return {
      [Symbol.dispose]: () => {
        timer?.cancel();
        timer = undefined;
      },
    };
  }

  /** Records that the candidate has lost its lease, or could not get one. It may soon be cut off or paused again. */
  recordAbsence(): void {
    this.#standsSinceMs = Number.POSITIVE_INFINITY;
  }

  recordThrow(throwsInARow: number): void {
    const unreadyMs = backoffMs(spreading.unreadyAfterThrow, throwsInARow, "no-jitter");
    this.#unreadyUntilMs = this.#client.context.clock.monotonic() + unreadyMs;
  }
}

/** Calls `stepDown` soon after a better candidate has become ready, unless that candidate has left by then. */
export function whenOutranked(
  client: KeyspaceClient,
  place: QueuedClaim,
  stepDown: () => void,
): Disposable {
  const { clock, random } = client.context;
  let timer: Timer | undefined;
  const look = (claim: Claim | undefined): void => {
    if (claim?.isOutranked !== true) {
      timer?.cancel();
      timer = undefined;
    } else timer ??= clock.after(Math.ceil(random.next() * spreading.stepDownWithinMs), stepDown);
  };
  // A leader that cannot follow its claim would never hear of a better candidate, so it stands anew.
  const following = followClaim(client, place, look, stepDown);
  return {
    [Symbol.dispose]: () => {
      following[Symbol.dispose]();
      timer?.cancel();
    },
  };
}
