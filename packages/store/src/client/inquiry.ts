import type { Discovery } from "@mosaik/discovery";
import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { onAbort, waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { inquiryLimits } from "../config.ts";
import { inventoryCollection } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";
import { decodeReadOutcome } from "../engine/requests.ts";
import type { Subject, Whereabouts } from "../engine/spaces/names.ts";
import { findWhereabouts } from "../engine/spaces/whereabouts.ts";
import { keyspaceProtocol } from "../engine/wire.ts";
import { dataNodesOffering } from "./data-nodes.ts";
import { spaceOffer } from "./offers.ts";

interface Question {
  readonly subject: Subject;
  resolve(answer: Whereabouts | undefined): void;
}

/**
 * Asks a space that the client may never use whether it has a subject. Each of its data nodes answers from its own state,
 * so a space without a majority can still answer. An old "here" does no harm, because a space that no longer has the
 * subject refers every request for it. An old "absent" would create a second collection, so it counts only once most of
 * the data nodes have answered, or the others cannot be reached.
 */
export class Inquiry {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #space: string;
  readonly #waiting: Question[] = [];
  #isAsking = false;
  /** After a silence, questions wait only briefly. That has an end, or a distant space would never be heard again. */
  #hurriesUntilMs = Number.NEGATIVE_INFINITY;

  constructor(context: ServiceContext, discovery: Discovery, space: string) {
    this.#context = context;
    this.#discovery = discovery;
    this.#space = space;
  }

  /** Resolves with `undefined` if no data node answers. Questions share their links, and it never rejects. */
  ask(subject: Subject): Promise<Whereabouts | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push({ subject, resolve });
      if (!this.#isAsking) void this.#askAll();
    });
  }

  async #askAll(): Promise<void> {
    this.#isAsking = true;
    while (this.#waiting.length > 0) {
      const questions = this.#waiting.splice(0, inquiryLimits.subjects);
      const answers = await this.#askPeers(questions.map(({ subject }) => subject));
      for (const [at, { resolve }] of questions.entries()) resolve(answers[at]);
    }
    this.#isAsking = false;
  }

  /** Returns no answers if no data node has answered in time. */
  async #askPeers(subjects: readonly Subject[]): Promise<readonly Whereabouts[]> {
    const { clock, signal: closed } = this.#context;
    const peers = dataNodesOffering(this.#context, this.#discovery, spaceOffer(this.#space));
    const done = new AbortController();
    using _closing = onAbort(closed, (reason) => done.abort(reason));
    const enough = Promise.withResolvers<void>();
    let known: readonly Whereabouts[] = [];
    let answered = 0;
    const asking = peers.map(async (peer) => {
      const answers = await this.#askOne(peer, subjects, done.signal);
      known = answers.map((answer, at) => (isAbsent(answer) ? (known[at] ?? answer) : answer));
      if (++answered > peers.length / 2 || !known.some(isAbsent)) enough.resolve();
    });
    void Promise.allSettled(asking).then(() => enough.resolve());
    const { waitMs, silentWaitMs } = inquiryLimits;
    const isHurried = clock.monotonic() < this.#hurriesUntilMs;
    const hasEnded = await waitAtMost(clock, isHurried ? silentWaitMs : waitMs, enough.promise);
    if (hasEnded) this.#hurriesUntilMs = Number.NEGATIVE_INFINITY;
    else if (!isHurried) this.#hurriesUntilMs = clock.monotonic() + waitMs;
    done.abort();
    return known;
  }

  async #askOne(
    peer: PeerId,
    subjects: readonly Subject[],
    signal: AbortSignal,
  ): Promise<Whereabouts[]> {
    const link = await this.#context.open(keyspaceProtocol(this.#space), peer, { signal });
    using _ending = onAbort(signal, () => link.close());
    const { promise, resolve, reject } = Promise.withResolvers<readonly Uint8Array[]>();
    link.listen({
      message: (message) => message.kind === "found" && resolve(message.outcomes),
      closed: reject,
    });
    if (!link.closed) link.send({ kind: "find", subjects });
    const outcomes = await promise;
    link.close();
    return subjects.map((subject, at) => {
      const question = call(inventoryCollection, findWhereabouts, subject);
      try {
        return decodeReadOutcome(outcomes[at] ?? new Uint8Array(), question).output;
      } catch (error) {
        return absentIfNotAllowed(error);
      }
    });
  }
}

function isAbsent({ kind }: Whereabouts): boolean {
  return kind === "absent";
}

/** A node that has no grant for a name could not create it either, and its next request will say so. */
export function absentIfNotAllowed(error: unknown): Whereabouts {
  if (isMosaikError(error, "NOT_ALLOWED", "grant")) return { kind: "absent" };
  throw error;
}
