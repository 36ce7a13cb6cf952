import type { Discovery } from "@mosaik/discovery";
import { sleep } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { KeyspaceClient } from "../../client/client.ts";
import { moveAbandonedMs, moveProgressMs } from "../../config.ts";
import type { Move } from "../../engine/spaces/move.ts";
import { endAbandonedMove } from "../mover/mover.ts";
import type { KeyspaceMember } from "./member.ts";

/**
 * The leader's duty to end a move whose driver has gone. It acts as an ordinary driver, so it needs no state that a new
 * leader would lack, and does no harm if the old driver comes back. It stands apart from `LeaderDuties` because it may
 * have to wait for the other space, and leases must run out meanwhile.
 */
export class AbandonedMoves {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #member: KeyspaceMember;
  readonly #closing = new AbortController();
  #isWatching = false;

  constructor(context: ServiceContext, discovery: Discovery, member: KeyspaceMember) {
    this.#context = context;
    this.#discovery = discovery;
    this.#member = member;
  }

  /** Call it whenever the state or the status of the member has changed. */
  review(): void {
    if (!this.#isWatching && this.#moveOfLeader() !== undefined) void this.#watch();
  }

  close(): void {
    this.#closing.abort();
  }

  #moveOfLeader(): Move | undefined {
    const { machine, group } = this.#member;
    const { move } = machine.head;
    if (move === null || this.#closing.signal.aborted) return undefined;
    return group.overview.value.role === "leader" ? move : undefined;
  }

  #isSilent({ progressAt }: Move): boolean {
    const stamp = this.#member.clock.stamp();
    return stamp !== undefined && stamp.now >= progressAt + moveAbandonedMs;
  }

  async #watch(): Promise<void> {
    const { clock, log } = this.#context;
    const { signal } = this.#closing;
    // A data node need not have a client. This one takes no leases, so it does not disturb one that the node has.
    let client: KeyspaceClient | undefined;
    this.#isWatching = true;
    for (let move = this.#moveOfLeader(); move !== undefined; move = this.#moveOfLeader()) {
      try {
        if (this.#isSilent(move)) {
          client ??= new KeyspaceClient(this.#context, this.#discovery);
          const outcome = await endAbandonedMove(client, move, { signal });
          const facts = { from: move.from, to: move.to, outcome };
          if (outcome !== "none") log.warn("ended a move whose command had stopped", facts);
        }
      } catch (error) {
        log.debug("an abandoned move could not be ended, and will be tried again", { error });
      }
      await sleep(clock, moveProgressMs, signal).catch(() => {}); // Closing ends the loop.
    }
    this.#isWatching = false;
    await client?.close();
  }
}
