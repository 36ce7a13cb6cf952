import type { Clock, Logger, PeerId, Timer } from "@mosaik/primitives";
import {
  slowWriteAlarmMs,
  slowWriteEveryMs,
  slowWriteMs,
  spaceEveryMs,
  verifyEveryMs,
  verifyFirstMs,
} from "../config.ts";
import type { Checkpoints } from "../replica/checkpoints.ts";
import type { GroupLog } from "../storage/port.ts";
import type { GroupStatusSource } from "./status.ts";

/** The alarm of a disk that is too slow. */
const slowWrites = `writing to the disk takes more than ${slowWriteMs / 1_000} s`;

export interface StorageWatchInit {
  readonly storage: Pick<GroupLog, "verify" | "lowSpace">;
  /** The files of a persistent machine, which are verified after the log. */
  readonly checkpoints?: Pick<Checkpoints, "verify"> | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly alarms: Pick<GroupStatusSource, "raiseAlarm" | "clearAlarm">;
  /** This node. */
  readonly peer: PeerId;
  /** How long the write in progress has taken so far, ms; 0 without one. */
  readonly writingMs: () => number;
  /** Called when the log is damaged or cannot be read. */
  readonly failed: (error: unknown) => void;
}

/**
 * A watch on the log of a running member: verifies it once a day, so that a damaged one is replaced
 * while others have the data, and raises an alarm while the disk is almost full or slow.
 */
export class StorageWatch {
  readonly #init: StorageWatchInit;
  /** The timer of the next run of each check. */
  readonly #timers = new Map<() => Promise<void>, Timer>();
  #alarm: string | undefined;
  /** Time of the last slow write, while its alarm is raised. */
  #slowAtMs: number | undefined;
  #isClosed = false;

  constructor(init: StorageWatchInit) {
    this.#init = init;
    const verify = async (): Promise<void> => {
      await init.storage.verify();
      await init.checkpoints?.verify();
    };
    this.#repeat(verifyEveryMs, verify, init.checkpoints ? verifyFirstMs : verifyEveryMs);
    void this.#checkSpace();
    this.#repeat(spaceEveryMs, () => this.#checkSpace());
    this.#repeat(slowWriteEveryMs, async () => this.written(init.writingMs()));
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  /** Handles the duration of a write. */
  written(tookMs: number): void {
    if (tookMs < slowWriteMs && this.#slowAtMs === undefined) return;
    const { alarms, clock, log, peer } = this.#init;
    const now = clock.monotonic();
    if (tookMs >= slowWriteMs) {
      if (this.#slowAtMs === undefined) {
        log.warn(slowWrites);
        alarms.raiseAlarm(peer, "slow-disk", slowWrites);
      }
      this.#slowAtMs = now;
    } else if (this.#slowAtMs !== undefined && now - this.#slowAtMs >= slowWriteAlarmMs) {
      this.#slowAtMs = undefined;
      alarms.clearAlarm("slow-disk");
    }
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
