import type { GroupStatus } from "@mosaik/groups";
import type { PeerId, Watch } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";

/** How long after an election the loss of the former leader still explains it, in milliseconds. Pings give up sooner. */
const lateLossMs = 30_000;

/**
 * Logs one line when a data node loses another, one when a leader is elected in its place, and one when it is back.
 * The first election and a handover belong to a healthy cluster, so they are logged only at the `debug` level.
 */
export class FailoverLog implements Disposable {
  readonly #context: ServiceContext;
  readonly #status: Watch<GroupStatus>;
  readonly #subscriptions: readonly Disposable[];
  /** The members whose loss was logged, and which have not come back. */
  readonly #lost = new Set<PeerId>();
  #leader: PeerId | undefined;
  /** The leader before the present one, and the monotonic time at which it was replaced. */
  #former: { readonly peer: PeerId | undefined; readonly untilMs: number } | undefined;

  constructor(context: ServiceContext, status: Watch<GroupStatus>) {
    this.#context = context;
    this.#status = status;
    this.#subscriptions = [
      status.subscribe(() => this.#review()),
      context.connections.subscribe(() => this.#noteReturns()),
      context.onDisconnect((peer, { name }) => {
        if (name === "lost") this.#lose(peer, "its connection was closed");
        else if (name === "timeout") this.#lose(peer, "it has stopped answering");
      }),
    ];
    this.#review();
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
  }

  #lose(peer: PeerId, cause: string): void {
    const { clock, log, names } = this.#context;
    const { members } = this.#status.value;
    if (this.#lost.has(peer) || !members.some((member) => member.peer === peer)) return;
    this.#lost.add(peer);
    const voters = members.filter(({ voting }) => voting);
    const left = voters.filter((voter) => voter.bonded && !this.#lost.has(voter.peer));
    log.warn(
      `lost the data node ${names.of(peer)}, because ${cause}; ${left.length} of ${voters.length} voting data nodes remain`,
    );
    // A silent leader is replaced before its connection times out.
    const former = this.#former;
    if (former?.peer === peer && clock.monotonic() - former.untilMs < lateLossMs)
      this.#logLeader("warn");
  }

  #review(): void {
    const { leader: member, members } = this.#status.value;
    for (const peer of this.#lost) {
      if (!members.some((one) => one.peer === peer)) this.#lost.delete(peer);
    }
    const leader = members.find(({ id }) => id === member)?.peer;
    if (leader === undefined || leader === this.#leader) return;
    const wasLost = this.#leader !== undefined && this.#lost.has(this.#leader);
    this.#former = { peer: this.#leader, untilMs: this.#context.clock.monotonic() };
    this.#leader = leader;
    this.#logLeader(wasLost ? "warn" : "debug");
  }

  #logLeader(level: "warn" | "debug"): void {
    const { log, names } = this.#context;
    if (this.#leader === undefined) return;
    log[level](`the data nodes have elected ${names.of(this.#leader)} as their leader`);
    if (level === "warn") this.#former = undefined;
  }

  #noteReturns(): void {
    const { connections, log, names } = this.#context;
    for (const peer of this.#lost) {
      if (!connections.value.has(peer)) continue;
      this.#lost.delete(peer);
      log.info(`the data node ${names.of(peer)} is back`);
    }
  }
}
