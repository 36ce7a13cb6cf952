import { condition, isMosaikError, type PeerId, WatchSource } from "@mosaik/primitives";
import { backoffMs, sleep } from "@mosaik/primitives/internal";
import { defineProblem, type ProblemReporter } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import { dataNodesOffering } from "../../client/data-nodes.ts";
import { spaceOffer } from "../../client/offers.ts";
import { readFrom } from "../../client/read-from.ts";
import { workerBackoff } from "../../config.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { isLogPublic } from "../event-log/operations/public-access.ts";
import { type RecorderNames, reportStall } from "./round-writer.ts";

export const LogIsPublic = defineProblem<RecorderNames>("recorder.public-log", {
  severity: "error",
  title: ({ stream }) => `The restricted stream ${stream} is not recorded`,
  remedy: "restrict the log with grants on all data nodes, or pass public: true to record()",
});

/** How often the data nodes are asked again. Their grants change only when they restart, and a log is rarely moved. */
const askAgainMs = 10_000;

/** Whether a recorder may append. It is `unknown` until the data nodes have answered for the first time. */
type Access = "unknown" | "permitted" | "refused";

/**
 * Keeps the items of a restricted stream out of a log that every peer can read. The grants of the recorder's own node say
 * nothing about that, so it asks the data nodes. A reader can choose any of them, so it asks them all.
 *
 * A log is public if any data node has neither `admit` nor `grants`, or if its `grants` for `"*"` allow reading the
 * log or working in one of its consumer groups. If a data node does not answer within five seconds, its last answer
 * counts while it is in the catalog. Without such an answer, the other data nodes decide. A recorder that is refused
 * falls behind like a consumer that does not read, and its `close()` does not wait for its items.
 */
export class AccessCheck {
  readonly #access = new WatchSource<Access>("unknown");
  readonly #client: KeyspaceClient;
  readonly #log: CollectionRef;
  readonly #names: RecorderNames;
  readonly #signal: AbortSignal;
  /** The data nodes whose last answer was that every peer can read the log. */
  #openDataNodes: readonly PeerId[] = [];

  /** @param signal - ends the check and its problems. */
  constructor(
    client: KeyspaceClient,
    log: CollectionRef,
    names: RecorderNames,
    signal: AbortSignal,
  ) {
    this.#client = client;
    this.#log = log;
    this.#names = names;
    this.#signal = signal;
    void this.#keepAsking();
  }

  /** True if the recorder may append now. */
  get isPermitted(): boolean {
    return this.#access.value === "permitted";
  }

  /** True if every peer is known to be able to read the log. */
  get isRefused(): boolean {
    return this.#access.value === "refused";
  }

  /** Resolves when the recorder may append, or when it has given up. */
  untilPermitted(): Promise<void> {
    return this.#until("permitted");
  }

  /** Resolves when every peer is known to be able to read the log, or when the recorder has given up. */
  untilRefused(): Promise<void> {
    return this.#until("refused");
  }

  #until(wanted: Access): Promise<void> {
    const signal = this.#signal;
    return condition(this.#access, (access) => access === wanted, { signal }).catch(() => {});
  }

  async #keepAsking(): Promise<void> {
    const { clock, diagnostics, random } = this.#client.context;
    using problems = diagnostics.problems();
    let failures = 0;
    while (!this.#signal.aborted) {
      let pauseMs = askAgainMs;
      try {
        const isPublic = await this.#isPublic();
        if (!this.#signal.aborted) this.#follow(isPublic, problems);
        failures = 0;
      } catch (error) {
        // An earlier answer stands, and a recorder that may append reports the failures of its writes.
        if (this.#access.value === "unknown" && !this.#signal.aborted)
          reportStall(problems, this.#names, error);
        pauseMs = backoffMs(workerBackoff, ++failures, random);
      }
      await sleep(clock, pauseMs, this.#signal).catch(() => {});
    }
  }

  /** @throws the errors of a read. */
  async #isPublic(): Promise<boolean> {
    const client = this.#client;
    const signal = this.#signal;
    const question = call(this.#log, isLogPublic, null);
    // The usual read waits for the data nodes, and finds the space of a log that has been moved.
    const first = await client.read(question, { signal, isUnordered: true }).catch((error) => {
      if (isMosaikError(error, "UNSUPPORTED")) return undefined;
      throw error;
    });
    // A data node is too old to answer. Its upgrade must not interrupt a recording.
    if (first === undefined) return false;
    const { space } = first;
    const peers = dataNodesOffering(client.context, client.discovery, spaceOffer(space));
    const answers = await Promise.all(
      peers.map((peer) => readFrom(client.context, { space, peer }, question, signal)),
    );
    // A data node that is down must not stop the recording, unless it was open when it last answered.
    this.#openDataNodes = peers.filter(
      (peer, at) => answers[at] ?? this.#openDataNodes.includes(peer),
    );
    return first.output || this.#openDataNodes.length > 0;
  }

  #follow(isPublic: boolean, problems: ProblemReporter): void {
    const { stream, log } = this.#names;
    const message =
      `only some peers may consume "${stream}", but a data node lets every peer read the log "${log}", so the recorder ` +
      `appends nothing. Give all data nodes \`admit\` or \`grants\`, and only its readers the grant "read:log:${log}". ` +
      "If every peer may read the recording, pass { public: true } to record()";
    problems.replace(() => {
      if (isPublic) problems.set(LogIsPublic, this.#names, message);
    });
    this.#access.set(isPublic ? "refused" : "permitted");
  }
}
