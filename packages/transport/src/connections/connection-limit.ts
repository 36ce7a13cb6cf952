import type { Clock, Timer } from "@mosaik/primitives";
import { spareMs, toolConnectionsMax } from "../config.ts";
import type { Diagnostics } from "../diagnostics/diagnostics.ts";
import type { ProblemReporter } from "../diagnostics/problem.ts";
import type { PeerNames } from "../peer-names.ts";
import { ConnectionsExhausted } from "../problems.ts";
import type { ManagedConnection } from "./connection.ts";

/** Enforces `maxConnections`, and reports a problem for as long as the node has no room for another peer. */
export class ConnectionLimit {
  readonly #clock: Clock;
  readonly #names: PeerNames;
  readonly #problems: ProblemReporter;
  readonly #max: number;
  readonly #admitted: () => readonly ManagedConnection[];
  /** The next review. There is one only while the node is at its limit. */
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(init: {
    readonly clock: Clock;
    readonly diagnostics: Diagnostics;
    readonly names: PeerNames;
    readonly options: { readonly maxConnections: number };
    /** All admitted connections, of which a peer may have several. */
    readonly admitted: () => readonly ManagedConnection[];
  }) {
    this.#clock = init.clock;
    this.#names = init.names;
    this.#problems = init.diagnostics.problems();
    this.#max = init.options.maxConnections;
    this.#admitted = init.admitted;
  }

  /**
   * True if another peer can be admitted. A full node closes a spare connection for it. When a large network starts,
   * all its nodes dial the same few seeds, but need them only for a moment.
   */
  makeRoom(isTool: boolean): boolean {
    if (isTool && this.#tools().length < toolConnectionsMax) return true;
    if (!this.#isReached()) return true;
    const spare = this.#findSpare();
    void spare?.close("idle");
    return spare !== undefined;
  }

  /**
   * Called when a connection was admitted. The review waits until new connections can count as unused, so that
   * peers which need the node only for a moment cause no problem.
   */
  watch(): void {
    if (this.#timer !== undefined || this.#isClosed || !this.#isReached()) return;
    this.#timer = this.#clock.after(spareMs, () => this.#review());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#problems[Symbol.dispose]();
  }

  #review(): void {
    this.#timer = undefined;
    if (this.#isReached() && this.#findSpare() === undefined) {
      const message = `this node has reached its limit of ${this.#max} connections and all are in use, so it refuses further peers: raise \`tuning.connections.maxConnections\`, or run fewer processes that use it`;
      this.#problems.set(ConnectionsExhausted, {}, message);
    } else this.#problems.clear(ConnectionsExhausted);
    this.watch();
  }

  #isReached(): boolean {
    const { length } = this.#admitted();
    return length >= this.#max && this.#counted().length >= this.#max;
  }

  /** The connection that has been without links for longest, or else one that its peer can do without. */
  #findSpare(): ManagedConnection | undefined {
    const counted = this.#counted();
    const unused = counted.filter(({ unusedMs }) => unusedMs >= spareMs);
    const [longestUnused] = unused.sort((a, b) => b.unusedMs - a.unusedMs);
    // The newest gives way. Otherwise each peer that came back would displace the next, until all had to dial again.
    return longestUnused ?? counted.findLast(({ isExpendable }) => isExpendable);
  }

  /** The connections that count towards the limit. */
  #counted(): ManagedConnection[] {
    const exempt = new Set(this.#tools().slice(0, toolConnectionsMax));
    return this.#admitted().filter((managed) => !exempt.has(managed));
  }

  #tools(): ManagedConnection[] {
    return this.#admitted().filter(({ connection }) => this.#names.isTool(connection.peer));
  }
}
