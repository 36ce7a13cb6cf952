import { existsSync } from "node:fs";
import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { createProcessReaper, type ProcessReaper } from "@mosaik/testing/processes";
import { nowUs } from "../processes/clock.ts";
import type { Setting, Storage } from "./cases.ts";
import { etcdSeats } from "./etcd-seats.ts";
import { ourSeats } from "./our-seats.ts";
import type { Seat } from "./seat.ts";
import type { SideName } from "./side.ts";

/** Data of all sides goes to the disk that this repository is on. */
const diskFolder = fileURLToPath(new URL("../../node_modules/.cache/groups", import.meta.url));
/** Where a peer that knows files only keeps them in memory. */
const memoryFolder = "/dev/shm";

/** True if a side supports a kind of storage on this machine. */
export function canStore(side: SideName, storage: Storage): boolean {
  return storage === "disk" || side !== "etcd" || existsSync(memoryFolder);
}

/** A group gets this long to be whole, also on a busy machine. */
const wholeTimeoutMs = 60_000;
const lookEveryMs = 20;

/** The leader and one follower. */
export interface Roles {
  readonly leader: Seat;
  readonly follower: Seat;
}

/** The three members of one side. */
export class Team {
  readonly side: SideName;
  readonly seats: readonly Seat[];
  readonly #reaper: ProcessReaper;

  private constructor(side: SideName, seats: readonly Seat[], reaper: ProcessReaper) {
    this.side = side;
    this.seats = seats;
    this.#reaper = reaper;
  }

  /** Starts the members of a side, and waits until they are a group. */
  static async start(side: SideName, setting: Setting, profile: string | undefined): Promise<Team> {
    const folder = setting.storage === "disk" ? diskFolder : memoryFolder;
    if (setting.storage === "disk") await mkdir(folder, { recursive: true });
    const directory = existsSync(folder) ? await mkdtemp(join(folder, `bench-${side}-`)) : "";
    const reaper = createProcessReaper("bench groups", directory);
    const { add: hold, remove: release } = reaper;
    const init = { setting, directory, profile, hold, release };
    const seats = side === "etcd" ? await etcdSeats(init) : ourSeats(side, init);
    for (const seat of seats) await seat.start();
    const team = new Team(side, seats, reaper);
    await team.roles();
    return team;
  }

  /** Waits until all members are there and follow one leader. */
  async roles(): Promise<Roles> {
    const deadline = Date.now() + wholeTimeoutMs;
    for (;;) {
      const looks = await Promise.all(this.seats.map(({ client }) => client.call("look", null)));
      const leader = this.seats[looks.findIndex(({ leads }) => leads)];
      const follower = this.seats[looks.findIndex(({ leads }) => !leads)];
      const isWhole = looks.every((one) => one.isWhole);
      if (isWhole && leader && follower) return { leader, follower };
      if (Date.now() > deadline) throw new Error(`${this.side}: the group does not get whole`);
      await sleep(lookEveryMs);
    }
  }

  /** How long it takes from the death of the leader to a write that began after it, milliseconds. */
  async failOver(): Promise<number> {
    const { leader, follower } = await this.roles();
    await follower.client.call("probe", null);
    await sleep(300); // until writes flow
    const atUs = nowUs();
    const dead = leader.kill();
    const doneUs = await follower.client.call("committedAfter", { atUs });
    await dead;
    await leader.start();
    await this.roles();
    return (doneUs - atUs) / 1e3;
  }

  /** Ends the processes, and removes what they wrote. */
  async stop(): Promise<void> {
    await Promise.all(this.seats.map(({ client }) => client.stop()));
    await this.#reaper.close();
  }
}
