// The candidate's side of an election with `spread`. The data nodes rank the candidates (`engine/lock/operations.ts`).
// A candidate only says when it is ready, and a leader steps down when its claim says that it is outranked.
import type { Timer } from "@mosaik/primitives";
import { backoffMs } from "@mosaik/primitives/internal";
import { retryBackoff, spreading } from "../../config.ts";
import { type Claim, promoteClaim, type Standing } from "../../engine/lock/operations.ts";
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

  get standing(): Exclude<Standing, "in-order"> {
    const now = this.#client.context.clock.monotonic();
    if (now < this.#hasStoodAtMs) return "new";
    return now < this.#unreadyUntilMs ? "recovering" : "ready";
  }

  get #hasStoodAtMs(): number {
    return this.#standsSinceMs + spreading.readyAfterMs;
  }

  /** Records that the candidate has joined the queue. Until the result is disposed, it tells the data nodes of each promotion. */
  stand(place: QueuedClaim, queuedAs: Standing | undefined): Disposable | undefined {
    const { clock, random } = this.#client.context;
    this.#standsSinceMs = Math.min(this.#standsSinceMs, clock.monotonic());
    if (queuedAs === "ready" || place.token !== null) return undefined;
    const { collection, name, lease } = place;
    let known: Standing | undefined = queuedAs;
    let failures = 0;
    let timer: Timer | undefined;
    const review = async (): Promise<void> => {
      const { standing } = this;
      let waitMs: number;
      try {
        if (standing !== known && standing !== "new")
          await this.#client.run(
            call(collection, promoteClaim, { name, lease: lease.id, standing }),
          );
        known = standing;
        waitMs =
          (standing === "new" ? this.#hasStoodAtMs : this.#unreadyUntilMs) - clock.monotonic();
      } catch {
        // The campaign hears of a lasting failure, because it ends the lease too.
        waitMs = backoffMs(retryBackoff, ++failures, random);
      }
      if (timer !== undefined && known !== "ready")
        timer = clock.after(Math.max(1, Math.ceil(waitMs)), review);
    };
    timer = clock.after(0, review);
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
