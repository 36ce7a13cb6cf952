import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { createGroupKey, formatGroupKey } from "@mosaik/groups";
import type { Child } from "../processes/child.ts";
import type { Calls } from "./calls.ts";
import { type Seat, type SeatInit, startClient } from "./seat.ts";
import { membersCount, type SideName } from "./side.ts";

/** The settings that members have in common, and the addresses of those that run. */
interface Shared {
  readonly side: SideName;
  readonly init: SeatInit;
  readonly key: string;
  readonly addresses: Map<number, string>;
}

/** Members of ours, or of the ceiling: each in a process of its own, which is its client too. */
export function ourSeats(side: SideName, init: SeatInit): readonly Seat[] {
  const shared = { side, init, key: formatGroupKey(createGroupKey()), addresses: new Map() };
  return Array.from({ length: membersCount }, (_, number) => new OurSeat(number, shared));
}

class OurSeat implements Seat {
  readonly #number: number;
  readonly #shared: Shared;
  readonly #secretKey = randomBytes(32).toString("hex");
  #client: Child<Calls> | undefined;

  constructor(number: number, shared: Shared) {
    this.#number = number;
    this.#shared = shared;
  }

  get client(): Child<Calls> {
    if (this.#client === undefined) throw new Error("it is not started");
    return this.#client;
  }

  async start(): Promise<void> {
    const { side, init, key, addresses } = this.#shared;
    const { storage, ...setting } = init.setting;
    this.#client = await startClient(side, this.#number, init);
    const directory = storage === "disk" ? join(init.directory, String(this.#number)) : "";
    addresses.delete(this.#number);
    const others = [...addresses.values()];
    const place = { addresses: others, directory, key, secretKey: this.#secretKey, ...setting };
    addresses.set(this.#number, await this.#client.call("open", place));
  }

  kill(): Promise<void> {
    return this.client.kill();
  }
}
