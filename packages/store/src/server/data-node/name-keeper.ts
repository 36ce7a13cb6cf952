import type { Discovery } from "@mosaik/discovery";
import { backoffMs, sleep } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { KeyspaceClient } from "../../client/client.ts";
import { servedSpaces } from "../../client/data-nodes.ts";
import { nameSweepMs, retryBackoff } from "../../config.ts";
import { call } from "../../engine/operation.ts";
import { defaultSpace, namesCollection } from "../../engine/spaces/names.ts";
import { finishReading } from "../names/operations.ts";
import { addRecords, deleteUnusedRecords, freeNames, rebuildRecords } from "../names/reconcile.ts";
import type { KeyspaceMember } from "./member.ts";

/** Something that a leader does to the records, as a client of the spaces. It can be repeated. */
interface Chore {
  /** The state that calls for it. It is not done again while that stays the same. */
  readonly cause: unknown;
  readonly delayMs?: number;
  run(client: KeyspaceClient): Promise<unknown>;
}

/**
 * Keeps the records of names up to date while this data node leads its space. See `engine/spaces/owners.ts`.
 *
 * - The default space reads the names of every other space once in each epoch, and frees those of retired spaces.
 * - Another space adds the records of what a move or a restore has brought, and deletes those that it no longer needs.
 */
export class NameKeeper implements Disposable {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #member: KeyspaceMember;
  readonly #catalog: Disposable;
  readonly #closed = new AbortController();
  /** The chores that are waiting or running, with the clients of those that run. */
  readonly #busy = new Map<string, KeyspaceClient | undefined>();
  /** The cause for which each chore was last done. */
  readonly #done = new Map<string, unknown>();
  /** What {@link followWrites} has last seen of the head. */
  #seen: readonly unknown[] = [];

  constructor(context: ServiceContext, discovery: Discovery, member: KeyspaceMember) {
    this.#context = context;
    this.#discovery = discovery;
    this.#member = member;
    this.#catalog = discovery.catalog.subscribe(() => this.review());
  }

  /** Like {@link review}, but cheap enough to be called after every write. */
  followWrites(): void {
    const { names, pastMoves, records } = this.#member.machine.head;
    const seen = this.#seen;
    if (names === seen[0] && pastMoves === seen[1] && records === seen[2]) return;
    this.#seen = [names, pastMoves, records];
    this.review();
  }

  /** Starts the chores that are due. Call it when the status of the member has changed. */
  review(): void {
    for (const [name, { cause }] of this.#chores())
      if (!this.#busy.has(name) && this.#done.get(name) !== cause) void this.#carryOut(name);
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
    this.#catalog[Symbol.dispose]();
    for (const client of this.#busy.values()) void client?.close();
  }

  #chores(): Map<string, Chore> {
    const { group, hasBegun, space } = this.#member;
    const { role, online } = group.overview.value;
    if (role !== "leader" || !online || !hasBegun || this.#closed.signal.aborted) return new Map();
    return space === defaultSpace ? this.#choresOfDefaultSpace() : this.#choresOfNamedSpace();
  }

  #choresOfDefaultSpace(): Map<string, Chore> {
    const { epoch, names } = this.#member.machine.head;
    const chores = new Map<string, Chore>();
    const exists = (space: string) => this.#member.otherSpaces().includes(space);
    for (const space of [...names.awaited, ...servedSpaces(this.#context, this.#discovery)]) {
      if (space === defaultSpace || names.read.includes(space)) continue;
      chores.set(`read ${space}`, {
        cause: epoch,
        run: (client) =>
          exists(space)
            ? rebuildRecords(client, space, epoch)
            : client.inSpace().run(call(namesCollection, finishReading, { space, epoch })),
      });
    }
    const retired = () =>
      this.#member.machine.head.records.spaces.filter(({ state }) => state === "retired");
    const isRetired = (space: string) => retired().some(({ name }) => name === space);
    if (retired().length > 0) {
      chores.set("free", {
        cause: `${epoch} ${JSON.stringify(retired())}`,
        run: (client) => {
          const named = this.#member.otherSpaces().filter((space) => !isRetired(space));
          return freeNames(client, named, isRetired);
        },
      });
    }
    return chores;
  }

  #choresOfNamedSpace(): Map<string, Chore> {
    const { space, machine } = this.#member;
    const { epoch, names, pastMoves, graceUntil } = machine.head;
    const chores = new Map<string, Chore>();
    const wasRestored = graceUntil > 0;
    if (wasRestored || pastMoves.arrivals.length > 0) {
      chores.set("add", {
        cause: `${epoch} ${JSON.stringify(pastMoves.arrivals)}`,
        run: (client) => addRecords(client, space),
      });
    }
    if (names.changedAt > 0) {
      chores.set("sweep", {
        cause: `${epoch} ${names.changedAt}`,
        delayMs: nameSweepMs,
        run: (client) => deleteUnusedRecords(client, space),
      });
    }
    return chores;
  }

  /** Repeats a chore until it succeeds, or is no longer due. */
  async #carryOut(name: string): Promise<void> {
    const { clock, log, random } = this.#context;
    const { signal } = this.#closed;
    this.#busy.set(name, undefined);
    let waitMs = this.#chores().get(name)?.delayMs ?? 0;
    for (let failures = 1; !signal.aborted; failures++) {
      await sleep(clock, waitMs, signal).catch(() => {});
      const chore = this.#chores().get(name);
      if (chore === undefined) break;
      // A client that stayed would hold links for nothing, and would refuse a space that has been founded anew.
      const client = new KeyspaceClient(this.#context, this.#discovery);
      this.#busy.set(name, client);
      try {
        await chore.run(client);
        this.#done.set(name, chore.cause);
        break;
      } catch (error) {
        log.debug("the records of names were not updated, which is tried again", { error });
        waitMs = chore.delayMs ?? backoffMs(retryBackoff, failures, random);
      } finally {
        await client.close();
      }
    }
    this.#busy.delete(name);
    this.review();
  }
}
