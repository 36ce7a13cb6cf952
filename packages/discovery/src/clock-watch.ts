import type { PeerId } from "@mosaik/primitives";
import { ClockSteps } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { pathOf } from "@mosaik/transport/internal";
import { clockChecks } from "./config.ts";
import { discoveryMetrics } from "./diagnostics.ts";
import type { ClockStatus } from "./discovery.ts";
import { medianOf } from "./median.ts";
import { ClockDiffers } from "./problems.ts";

/**
 * Watches the node's wall clock. It notices when the clock is set, and compares it with the clocks
 * of connected peers that listen. A node that only dials follows the time of its seeds instead.
 */
export class ClockWatch {
  readonly #context: ServiceContext;
  readonly #driftMs: number;
  readonly #steps: ClockSteps;
  /**
   * The number of consecutive checks in which the clock of each peer differed. This node's own id
   * counts the checks in which most clocks differed.
   */
  readonly #checks = new Map<PeerId, number>();
  /** The time that a node which only dials follows, minus its monotonic clock. */
  #followedMs: number | undefined;
  readonly #problems: ProblemReporter;
  /** True if the clock differed too much from the clocks of most peers at the last check. */
  isWrong = false;

  constructor(context: ServiceContext, { driftMs }: { readonly driftMs: number }) {
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#driftMs = driftMs;
    this.#steps = new ClockSteps(context.clock);
  }

  /** True once this node has taken the time from a peer. */
  get isFollowing(): boolean {
    return this.#followedMs !== undefined;
  }

  /** The time by which entries are dated and judged, in milliseconds since 1970. */
  now(): number {
    const { clock } = this.#context;
    if (this.#followedMs === undefined) return clock.now();
    return Math.floor(clock.monotonic() + this.#followedMs);
  }

  /**
   * Takes the time of the connected seeds. Other peers count only while no seed is connected, because strangers could
   * outvote the seeds. Of clocks that disagree, it takes the clock that most of them share, then the clock that most
   * other nodes confirm, and then the clock that is nearest to the time so far.
   */
  follow(isSeed: (peer: PeerId) => boolean): void {
    const { clock, connections } = this.#context;
    const ownMs = clock.now() - clock.monotonic();
    const all = [...connections.value.values()].flatMap(
      ({ peer, direction, address, clockAheadMs, clockWitnesses = 0 }) =>
        clockAheadMs === undefined
          ? []
          : { peer, direction, address, ms: ownMs + clockAheadMs, clockWitnesses },
    );
    const seeds = all.filter(({ peer }) => isSeed(peer));
    // A visitor can claim to listen, but cannot be dialled without a relay.
    const servers = all.filter(
      ({ direction, address }) => direction === "outbound" && pathOf(address) === "direct",
    );
    const voters = seeds.length > 0 ? seeds : servers;
    const [best] = voters
      .map((one) => ({
        ...one,
        votes: voters.filter(({ ms }) => Math.abs(ms - one.ms) <= this.#driftMs).length,
        stepMs: Math.abs(one.ms - (this.#followedMs ?? one.ms)),
      }))
      .sort(
        (a, b) => b.votes - a.votes || b.clockWitnesses - a.clockWitnesses || a.stepMs - b.stepMs,
      );
    if (best !== undefined) this.#followedMs = best.ms;
  }

  get status(): Omit<ClockStatus, "wallMs"> {
    const differing = new Map<PeerId, number>();
    const all: number[] = [];
    const correctionMs = this.isFollowing ? this.now() - this.#context.clock.now() : 0;
    for (const [peer, { clockAheadMs }] of this.#context.connections.value) {
      if (clockAheadMs === undefined) continue;
      const aheadMs = clockAheadMs - correctionMs;
      all.push(-aheadMs);
      if (Math.abs(aheadMs) > this.#driftMs) differing.set(peer, aheadMs);
    }
    return { aheadMs: medianOf(all), compared: all.length, differing };
  }

  /**
   * Compares the clocks. Returns how far this node's clock was set since the last check. See
   * {@link ClockSteps.take}.
   */
  check(): number {
    const { aheadMs = 0 } = this.status;
    this.isWrong = Math.abs(aheadMs) > this.#driftMs;
    this.#context.meter.gauge(discoveryMetrics.clockOffset).set(aheadMs / 1_000);
    return this.#steps.take();
  }

  /**
   * The most that any peer's clock is ahead of this node's clock, in milliseconds. It is
   * `undefined` without peers.
   */
  get behindMs(): number | undefined {
    const ahead = [...this.#context.connections.value.values()].flatMap(
      ({ clockAheadMs }) => clockAheadMs ?? [],
    );
    return ahead.length === 0 ? undefined : Math.max(0, ...ahead);
  }

  /**
   * Warns once if this clock differs from most other clocks. Otherwise it warns once for each peer
   * whose clock differs.
   */
  warn(): void {
    const { peer: own } = this.#context;
    const { aheadMs = 0, compared, differing } = this.status;
    const isOwn = compared > 1 && differing.size * 2 > compared;
    const wrong = isOwn ? new Map([[own, -aheadMs]]) : differing;
    for (const peer of this.#checks.keys()) {
      if (wrong.has(peer)) continue;
      this.#checks.delete(peer);
      this.#problems.clear(ClockDiffers, { peer });
    }
    for (const [peer, ms] of wrong) {
      // A tool reports its wrong clock to its own user.
      if (!isOwn && this.#context.names.isTool(peer)) continue;
      const checks = (this.#checks.get(peer) ?? 0) + 1;
      this.#checks.set(peer, checks);
      if (checks !== clockChecks) continue;
      const hereMs = this.#context.clock.now();
      const [here, there] = [hereMs, hereMs + ms].map((at) => new Date(at).toISOString());
      const text = isOwn
        ? `the clock of this machine is ${differenceOf(-ms)} those of its peers, which refuse this node: set it, for example with NTP`
        : `the clock of the peer ${this.#context.names.of(peer)} is ${differenceOf(ms)} that of this machine, so one refuses the other: set the wrong clock, for example with NTP`;
      this.#problems.set(ClockDiffers, { peer }, text, { here, there });
      this.#context.diagnostics.emit("clock.differs", { peer, aheadMs: Math.round(ms) });
    }
  }
}

function differenceOf(aheadMs: number): string {
  return `${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
}
