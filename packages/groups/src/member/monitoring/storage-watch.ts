import type { Clock, Logger, PeerId, Timer } from "@mosaik/primitives";
import type { EventLoopWatch, Host } from "@mosaik/primitives/internal";
import {
  hungWriteMs,
  probeAfterMs,
  sharedProbeWaitMs,
  slowWriteAlarmMs,
  slowWriteEveryMs,
  slowWriteMs,
  spaceEveryMs,
  starvation,
  verifyEveryMs,
  verifyFirstMs,
} from "../../config.ts";
import type { Checkpoints } from "../../replica/checkpoints.ts";
import type { GroupLog } from "../../storage/port.ts";
import type { GroupStatusSource } from "./status.ts";

/** The alarms that say what holds a member up. At most one of them is raised. */
const delays = {
  "hung-disk": `a write to the disk has not succeeded in ${hungWriteMs / 1_000} s`,
  starved: `the event loop stood still for more than ${starvation.stalledMs / 1_000} of the last ${starvation.withinMs / 1_000} s`,
  "slow-disk": `writing to the disk takes more than ${slowWriteMs / 1_000} s`,
} as const;

export interface StorageWatchInit {
  readonly storage: Pick<GroupLog, "verify" | "lowSpace" | "probe" | "sharedProbe">;
  /** The files of a persistent machine, which are verified after the log. */
  readonly checkpoints?: Pick<Checkpoints, "verify"> | undefined;
  readonly clock: Clock;
  readonly host: Host;
  readonly log: Logger;
  readonly alarms: Pick<GroupStatusSource, "raiseAlarm" | "clearAlarm">;
  /** This node. */
  readonly peer: PeerId;
  /** How long the write in progress has taken so far, ms; 0 without one. */
  readonly writingMs: () => number;
  /** Says in the catalog that the process is starved, because it may be too slow to answer an inspection. */
  readonly announceStarvation: () => Disposable;
  /** Called when the log is damaged or cannot be read. */
  readonly failed: (error: unknown) => void;
}

/**
 * A watch on the log of a running member: verifies it once a day, so that a damaged one is replaced
 * while others have the data, and raises an alarm while the disk is almost full, is slow or hangs.
 * To a starved process every disk seems slow, so the watch tells the two apart.
 */
export class StorageWatch {
  readonly #init: StorageWatchInit;
  /** The timer of the next run of each check. */
  readonly #timers = new Map<() => Promise<void>, Timer>();
  #alarm: string | undefined;
  #eventLoop: EventLoopWatch | undefined;
  #delay: keyof typeof delays | undefined;
  #announcement: Disposable | undefined;
  #slowAtMs = Number.NEGATIVE_INFINITY;
  #writtenAtMs: number;
  /** When the first probe since the last successful write began. A disk that refuses every probe counts as hanging. */
  #probingSinceMs: number | undefined;
  #isProbing = false;
  /**
   * True if the probes of neighbours on the same disk count for this member. Its own latest probe must have succeeded,
   * with no slow write since, because a fault may concern only its files. The first probe also creates its file, which
   * could fail later on a full disk.
   */
  #sharesProbes = false;
  #subscription: Disposable | undefined;
  #waitForNeighbour: Timer | undefined;
  #writes = 0;
  #isClosed = false;

  constructor(init: StorageWatchInit) {
    this.#init = init;
    this.#writtenAtMs = init.clock.monotonic();
  }

  start(): void {
    const { host, storage, checkpoints } = this.#init;
    this.#eventLoop = host.watchEventLoop();
    this.#subscription = storage.sharedProbe?.onSuccess(() => this.#neighbourProbed());
    const verify = async (): Promise<void> => {
      await storage.verify();
      await checkpoints?.verify();
    };
    this.#repeat(verifyEveryMs, verify, checkpoints ? verifyFirstMs : verifyEveryMs);
    void this.#checkSpace();
    this.#repeat(spaceEveryMs, () => this.#checkSpace());
    this.#repeat(slowWriteEveryMs, async () => {
      this.#review();
      this.#probeOrWait();
    });
  }

  /** The number of finished writes and probes, including shared probes, if the storage can be probed. */
  get writes(): number | undefined {
    return this.#init.storage.probe && this.#writes;
  }

  close(): void {
    this.#isClosed = true;
    this.#eventLoop?.close();
    this.#subscription?.[Symbol.dispose]();
    this.#waitForNeighbour?.cancel();
    this.#announcement?.[Symbol.dispose]();
    for (const timer of this.#timers.values()) timer.cancel();
  }

  /** Handles the duration of a write. */
  written(tookMs: number): void {
    this.#writes++;
    this.#probingSinceMs = undefined;
    this.#writtenAtMs = this.#init.clock.monotonic();
    if (!this.#isSlow(tookMs)) return;
    this.#sharesProbes = false;
    this.#slowAtMs = this.#writtenAtMs;
    this.#review();
  }

  #isSlow(tookMs: number): boolean {
    return tookMs >= slowWriteMs && this.#diskShareMs(tookMs) >= slowWriteMs;
  }

  /** How much of a wait that lasts until now is the fault of the disk. */
  #diskShareMs(waitedMs: number): number {
    return waitedMs - sum(this.#stalls(waitedMs));
  }

  #stalls(withinMs: number): readonly number[] {
    return this.#eventLoop?.stalls(withinMs) ?? [];
  }

  #review(): void {
    const { alarms, clock, log, peer, writingMs } = this.#init;
    const now = clock.monotonic();
    const pendingMs = this.#diskShareMs(Math.max(writingMs(), now - (this.#probingSinceMs ?? now)));
    if (pendingMs >= slowWriteMs) this.#slowAtMs = now;
    const stalls = this.#stalls(starvation.withinMs);

    let delay: keyof typeof delays | undefined;
    if (pendingMs >= hungWriteMs) delay = "hung-disk";
    else if (sum(stalls) - Math.max(0, ...stalls) > starvation.stalledMs) delay = "starved";
    else if (now - this.#slowAtMs < slowWriteAlarmMs) delay = "slow-disk";

    if (this.#isClosed || delay === this.#delay) return;
    if (this.#delay !== undefined) alarms.clearAlarm(this.#delay);
    this.#delay = delay;
    this.#announcement?.[Symbol.dispose]();
    this.#announcement = delay === "starved" ? this.#announce() : undefined;
    if (delay === undefined) return;
    log.warn(delays[delay]);
    alarms.raiseAlarm(peer, delay, delays[delay]);
  }

  #announce(): Disposable | undefined {
    try {
      return this.#init.announceStarvation();
    } catch {
      return undefined; // The catalog entry is full, which must not stop the member. The alarm remains.
    }
  }

  #neighbourProbed(): void {
    // A rising number of writes is taken as proof that the member can write, but its write in progress may hang.
    if (this.#sharesProbes && this.#init.writingMs() === 0) this.written(0);
  }

  #probeOrWait(): void {
    const { clock, failed, storage } = this.#init;
    const probe = (): void => void this.#probeIfIdle().catch(failed);
    // Members that started together get here together, before the first of their probes has finished.
    const startedAtMs = storage.sharedProbe?.startedAtMs ?? Number.NEGATIVE_INFINITY;
    const isUnderWay = clock.monotonic() - startedAtMs < sharedProbeWaitMs;
    if (isUnderWay && this.#sharesProbes && this.#isIdle())
      this.#waitForNeighbour = clock.after(sharedProbeWaitMs, probe);
    else probe();
  }

  #isIdle(): boolean {
    const { clock, writingMs } = this.#init;
    const isBusy = writingMs() > 0 || this.#isProbing;
    return !isBusy && clock.monotonic() - this.#writtenAtMs >= probeAfterMs;
  }

  async #probeIfIdle(): Promise<void> {
    const { clock, storage } = this.#init;
    if (storage.probe === undefined || !this.#isIdle()) return;
    const { sharedProbe } = storage;
    const fromMs = clock.monotonic();
    // Neighbours that waited for a broken member would all give up together, and each make a probe.
    if (sharedProbe && this.#sharesProbes) sharedProbe.startedAtMs = fromMs;
    this.#sharesProbes = false;
    this.#probingSinceMs ??= fromMs;
    this.#isProbing = true;
    const isWritten = await storage.probe();
    this.#isProbing = false;
    if (!isWritten) return;
    const tookMs = clock.monotonic() - fromMs;
    this.written(tookMs);
    if (this.#isSlow(tookMs)) return; // each neighbour has to find out whether its files are slow too
    sharedProbe?.succeeded();
    this.#sharesProbes = true;
  }

  #repeat(everyMs: number, check: () => Promise<void>, firstMs = everyMs): void {
    const { clock, failed } = this.#init;
    const run = (): void => {
      check().then(
        () => {
          if (!this.#isClosed) this.#repeat(everyMs, check);
        },
        (error: unknown) => {
          if (!this.#isClosed) failed(error);
        },
      );
    };
    this.#timers.set(check, clock.after(firstMs, run));
  }

  async #checkSpace(): Promise<void> {
    const place = await this.#init.storage.lowSpace?.().catch(() => undefined); // a write will tell
    const alarm = place && `little space is left for ${place}`;
    if (this.#isClosed || alarm === this.#alarm) return;
    const { alarms, log, peer } = this.#init;
    if (this.#alarm !== undefined) alarms.clearAlarm("low-space");
    this.#alarm = alarm;
    if (alarm === undefined) return;
    log.warn(alarm);
    alarms.raiseAlarm(peer, "low-space", alarm);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
