// The candidate's side of an election with `spread`. The data nodes rank the candidates (`engine/lock/operations.ts`).
// A candidate only says when it is ready, and a leader steps down when its claim says that it is outranked.
import type { Timer } from "@mosaik/primitives";
import { backoffMs } from "@mosaik/primitives/internal";
import { retryBackoff, spreading } from "../../config.ts";
import { type Claim, promoteClaimSignature, type Standing } from "../../engine/lock/operations.ts";
import { call } from "../../engine/operation.ts";
import { remoteWrite } from "../../engine/signature.ts";
import type { KeyspaceClient } from "../client.ts";
import { followClaim, type QueuedClaim } from "./acquire.ts";

const promoteClaim = remoteWrite(promoteClaimSignature);

/**
 * When a candidate may take an election from its leader: once it has stood for a while without a break, and
 * not soon after its function has thrown. So a process in a crash loop, or with a broken function, displaces nobody.
 *
 * It goes by timers, because they count the idle time that the test kit skips, and the monotonic clock does not.
 */
export class Readiness implements Disposable {
  readonly #client: KeyspaceClient;
  /** It is set when the candidate first joins the queue, and again after each absence. */
  #probation: Timer | undefined;
  #hasPassedProbation = false;
  /** It exists while the candidate is not ready because its function has thrown. */
  #recovery: Timer | undefined;
  /** Tells the data nodes of the candidate's standing. It exists while the candidate waits in the queue. */
  #declare: (() => void) | undefined;

  constructor(client: KeyspaceClient) {
    this.#client = client;
  }

  get standing(): Exclude<Standing, "in-order"> {
    if (!this.#hasPassedProbation) return "new";
    return this.#recovery === undefined ? "ready" : "recovering";
  }

  /** Records that the candidate has joined the queue. Until the result is disposed, it tells the data nodes of each promotion. */
  stand(place: QueuedClaim, queuedAs: Standing | undefined): Disposable | undefined {
    const { clock, random } = this.#client.context;
    this.#probation ??= clock.after(spreading.readyAfterMs, () => {
      this.#hasPassedProbation = true;
      this.#declare?.();
    });
    if (queuedAs === "ready" || place.token !== null) return undefined;
    const { collection, name, lease } = place;
    let failures = 0;
    let retry: Timer | undefined;
    const declare = (): void => {
      const { standing } = this;
      if (standing === "new" || standing === queuedAs) return;
      const promotion = call(collection, promoteClaim, { name, lease: lease.id, standing });
      // The campaign hears of a lasting failure, because it ends the lease too.
      this.#client.run(promotion).catch(() => {
        if (this.#declare !== declare) return;
        retry?.cancel();
        retry = clock.after(backoffMs(retryBackoff, ++failures, random), declare);
      });
    };
    this.#declare = declare;
    declare(); // its standing may have changed while it was joining the queue
    return {
      [Symbol.dispose]: () => {
        this.#declare = undefined;
        retry?.cancel();
      },
    };
  }

  /** Records that the candidate has lost its lease, or could not get one. It may soon be cut off or paused again. */
  recordAbsence(): void {
    this.#probation?.cancel();
    this.#probation = undefined;
    this.#hasPassedProbation = false;
  }

  recordThrow(throwsInARow: number): void {
    const unreadyMs = backoffMs(spreading.unreadyAfterThrow, throwsInARow, "no-jitter");
    this.#recovery?.cancel();
    this.#recovery = this.#client.context.clock.after(unreadyMs, () => {
      this.#recovery = undefined;
      this.#declare?.();
    });
  }

  [Symbol.dispose](): void {
    this.#probation?.cancel();
    this.#recovery?.cancel();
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
    } else if (timer === undefined) {
      const waitMs = Math.ceil(random.next() * spreading.stepDownWithinMs);
      clock.preventSkips?.(waitMs); // the test kit would take this timer for a heartbeat
      timer = clock.after(waitMs, stepDown);
    }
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
