import {
  type Clock,
  type Infer,
  isMosaikError,
  type MeterRegistry,
  type MeterScope,
  type PeerId,
} from "@mosaik/primitives";
import { TokenBucket } from "@mosaik/primitives/internal";
import { refusalEvents } from "../config.ts";
import type { Diagnostics } from "../diagnostics/diagnostics.ts";
import {
  ConnectionsSection,
  type DialAttempt,
  DialsSection,
  RefusalsSection,
} from "../diagnostics/sections.ts";
import { failedDials, reachedSelf } from "../failed-dials.ts";
import { transportMetrics } from "../metrics.ts";
import type { PeerNames } from "../peer-names.ts";
import type { CloseReason } from "../protocol.ts";
import { pathOf } from "../transport.ts";
import type { ManagedConnection } from "./connection.ts";

/** The number of refused connections that are kept. */
const refusalsMax = 64;

type RefusedConnection = Infer<typeof RefusalsSection.value>[number];

/** The diagnostics and metrics of open, attempted and refused connections. */
export class ConnectionHistory {
  readonly #clock: Clock;
  readonly #diagnostics: Diagnostics;
  readonly #meter: MeterRegistry;
  readonly #names: PeerNames;
  /** The traffic of each connection that was counted already, and the owner of its series: each space has a protocol. */
  readonly #counted = new WeakMap<
    ManagedConnection,
    { readonly traffic: ManagedConnection["traffic"]; readonly meter: MeterScope }
  >();
  readonly #dials = new DialLog();
  readonly #refusalEvents: TokenBucket;
  #refusals: RefusedConnection[] = [];

  constructor(init: {
    readonly clock: Clock;
    readonly diagnostics: Diagnostics;
    readonly meter: MeterRegistry;
    readonly names: PeerNames;
    /** The admitted connections, by peer. */
    readonly admitted: () => readonly ManagedConnection[];
  }) {
    const { clock, diagnostics, meter, admitted } = init;
    this.#refusalEvents = new TokenBucket({ ...refusalEvents, nowMs: clock.monotonic() });
    this.#meter = meter;
    this.#names = init.names;
    this.connected(0);
    this.#clock = clock;
    this.#diagnostics = diagnostics;
    diagnostics.addSection(ConnectionsSection, () => Object.fromEntries(admitted().map(described)));
    diagnostics.addSection(DialsSection, () => this.#dials.targets);
    diagnostics.addSection(RefusalsSection, () => this.#refusals);
  }

  /** The newest dials, by target. */
  get dials(): DialLog["targets"] {
    return this.#dials.targets;
  }

  /** Records a dial and its outcome. */
  dialling(target: string, dial: Promise<unknown>): void {
    const [at, from] = [this.#clock.now(), this.#clock.monotonic()];
    const add = (outcome: Omit<DialAttempt, "at" | "tookMs">): void =>
      this.#dials.add(target, { at, tookMs: this.#clock.monotonic() - from, ...outcome });
    dial.then(
      () => add({ ok: true }),
      (error: unknown) => {
        // All nodes usually have the same seeds, so finding its own address among them is no failure of a node.
        if (reachedSelf(error)) return;
        const outcome = failed(error);
        add(outcome);
        const { code = "", detail = code, reason = "" } = outcome;
        this.#meter.counter(transportMetrics.dialsFailed, detail).add();
        if (this.#names.isTool(target)) return;
        this.#diagnostics.emit("dial.failed", { target, code, detail, reason });
      },
    );
  }

  /** Records an admitted connection. */
  opened({ info: { peer, direction, address } }: ManagedConnection): void {
    this.#meter.counter(transportMetrics.opened, direction).add();
    if (this.#names.isTool(peer)) return;
    this.#diagnostics.emit("connection.opened", { peer, direction, address });
  }

  /** Records the end of an admitted connection. */
  closed(managed: ManagedConnection, { name, by }: CloseReason): void {
    const { peer } = managed.connection;
    this.#countTraffic(managed);
    this.#counted.get(managed)?.meter[Symbol.dispose]();
    this.#meter.counter(transportMetrics.closed, name).add();
    if (this.#names.isTool(peer)) return;
    this.#diagnostics.emit("connection.closed", { peer, reason: name, by });
  }

  /** Records an answered ping. */
  measured(managed: ManagedConnection, roundTripMs: number): void {
    this.#meter.histogram(transportMetrics.roundTrip).observe(roundTripMs / 1_000);
    this.#countTraffic(managed);
  }

  /** Sets the number of connected peers. */
  connected(count: number): void {
    this.#meter.gauge(transportMetrics.connections).set(count);
  }

  #countTraffic(managed: ManagedConnection): void {
    const counted = this.#counted.get(managed);
    const before = counted?.traffic ?? {};
    const meter = counted?.meter ?? this.#meter.scope();
    const now = managed.traffic;
    this.#counted.set(managed, { traffic: now, meter });
    for (const [protocol, { bytesSent, bytesReceived }] of Object.entries(now)) {
      const then = before[protocol] ?? { bytesSent: 0, bytesReceived: 0 };
      const { bytesSent: sent, bytesReceived: received } = transportMetrics;
      meter.counter(sent, protocol).add(bytesSent - then.bytesSent);
      meter.counter(received, protocol).add(bytesReceived - then.bytesReceived);
    }
  }

  /** Records a connection that ended before it was admitted. */
  refused({ connection: { peer, address } }: ManagedConnection, { name, text }: CloseReason): void {
    const more = text === "" ? {} : { text };
    const refusal = { at: this.#clock.now(), peer, address, reason: name, ...more };
    this.#refusals = [...this.#refusals, refusal].slice(-refusalsMax);
    this.#meter.counter(transportMetrics.refused, name).add();
    // Nobody has refused a peer that leaves during the handshake, as a command does once it has its answer.
    if (name === "lost" || name === "going-away") return;
    // Strangers cause these events, so they must neither displace other events nor fill the log.
    if (!this.#refusalEvents.take(this.#clock.monotonic())) return;
    this.#diagnostics.emit("connection.refused", { peer, address, reason: name });
  }
}

function described(
  managed: ManagedConnection,
): readonly [PeerId, Infer<typeof ConnectionsSection.value>[string]] {
  const { peer, direction, address, rttMs, clockAheadMs, since } = managed.info;
  const clock = clockAheadMs === undefined ? {} : { clockAheadMs };
  const facts = { rttMs, ...clock, since: since.getTime(), protocols: managed.traffic };
  return [peer, { direction, address, path: pathOf(address), ...facts }];
}

function failed(error: unknown): Omit<DialAttempt, "at" | "tookMs"> {
  const reason = (error instanceof Error ? error.message : String(error)).slice(0, 512);
  if (!isMosaikError(error)) return { ok: false, reason };
  const { code, detail } = error;
  const tried = failedDials(error).map((one) => ({
    address: one.address.slice(0, 512),
    reason: one.reason.slice(0, 512),
  }));
  return {
    ok: false,
    code,
    ...(detail && { detail }),
    reason,
    ...(tried.length > 0 ? { tried } : {}),
  };
}

/**
 * How many targets are kept, and how many attempts for each target. The least recently dialled
 * target is dropped.
 */
const targetsMax = 256;
const attemptsMax = 8;

/** The newest dials, by target. */
export class DialLog {
  readonly #targets = new Map<string, readonly DialAttempt[]>();

  /** Adds an attempt. */
  add(target: string, attempt: DialAttempt): void {
    const before = this.#targets.get(target) ?? [];
    this.#targets.delete(target);
    this.#targets.set(target, [...before, attempt].slice(-attemptsMax));
    const [oldest] = this.#targets.keys();
    if (this.#targets.size > targetsMax && oldest !== undefined) this.#targets.delete(oldest);
  }

  /** The attempts by target. */
  get targets(): Readonly<Record<string, DialAttempt[]>> {
    return Object.fromEntries([...this.#targets].map(([target, all]) => [target, [...all]]));
  }
}
