import type { Discovery } from "@mosaik/discovery";
import { isMosaikError, onAbort, type PeerId, waitAtMost } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { inquiryLimits } from "../config.ts";
import { catalogCollection } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";
import { decodeReadOutcome } from "../engine/requests.ts";
import type { Subject, Whereabouts } from "../spaces/names.ts";
import { spaceOffer } from "../spaces/offers.ts";
import { findWhereabouts } from "../spaces/whereabouts.ts";
import { keyspaceProtocol } from "../wire.ts";
import { dataNodesOffering } from "./data-nodes.ts";

interface Question {
  readonly subject: Subject;
  resolve(answer: Whereabouts | undefined): void;
}

/**
 * Asks a space that the client may never use whether it has a subject. Any of its data nodes answers from its own state,
 * so a space without a majority delays nobody. An answer that is a little old does no harm, because a space that no
 * longer has the subject refers every request for it.
 */
export class Inquiry {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #space: string;
  readonly #waiting: Question[] = [];
  #isAsking = false;
  #wasSilent = false;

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
      const answers = await this.#askAnyone(questions.map(({ subject }) => subject));
      this.#wasSilent = answers === undefined;
      for (const [at, { resolve }] of questions.entries()) resolve(answers?.[at]);
    }
    this.#isAsking = false;
  }

  async #askAnyone(subjects: readonly Subject[]): Promise<Whereabouts[] | undefined> {
    const { clock, signal: closed } = this.#context;
    const peers = dataNodesOffering(this.#context, this.#discovery, spaceOffer(this.#space));
    const done = new AbortController();
    using _closing = onAbort(closed, (reason) => done.abort(reason));
    const asking = Promise.any(
      peers.map((peer) => this.#askOne(peer, subjects, done.signal)),
    ).catch(() => undefined);
    const { waitMs, silentWaitMs } = inquiryLimits;
    const hasEnded = await waitAtMost(clock, this.#wasSilent ? silentWaitMs : waitMs, asking);
    done.abort();
    return hasEnded ? asking : undefined;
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
      const question = call(catalogCollection, findWhereabouts, subject);
      try {
        return decodeReadOutcome(outcomes[at] ?? new Uint8Array(), question).output;
      } catch (error) {
        return absentIfNotAllowed(error);
      }
    });
  }
}

/** A node that has no grant for a name could not create it either, and its next request will say so. */
export function absentIfNotAllowed(error: unknown): Whereabouts {
  if (isMosaikError(error, "NOT_ALLOWED", "grant")) return { kind: "absent" };
  throw error;
}
