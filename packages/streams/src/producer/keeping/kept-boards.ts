// A board is a consumer with `latestBy`. The newest item of a key may never be sent again, so the producer goes on
// filling a board's queue while its connection is lost. A board that is back gets a new queue with what it lacks.
import type { PeerId, Timer } from "@mosaik/primitives";
import type { CloseReason } from "@mosaik/transport";
import { absentConsumerMs, keptPackOverheadBytes } from "../../config.ts";
import type { StreamsEnvironment } from "../../environment/environment.ts";
import type { BudgetedItems } from "../../environment/kept-budget.ts";
import type { EncodedPack } from "../../items/outgoing-queue.ts";
import type { NewestQueue } from "../newest-queue.ts";
import type { Selection, Selections } from "../selection.ts";
import { type Claimant, isLinkLost, type UnservedItems } from "./kept-items.ts";

/** The latest subscription of a board. */
export interface Board {
  readonly claimant: Claimant;
  /** The id of its `SelectionRequest`. */
  readonly choiceId: string;
  readonly selection: Selection;
  readonly queue: NewestQueue;
}

interface Absence {
  readonly expiry: Timer;
  /** It counts the board against the node's budget. */
  readonly place: Disposable;
}

/** The queues of a producer's boards. An absent board counts as a user of its selection, and nowhere else. */
export class KeptBoards implements BudgetedItems {
  readonly isEvictedFirst = true;
  readonly #environment: StreamsEnvironment;
  readonly #selections: Selections;
  readonly #onGivenUp: () => void;
  /** The connected and the absent boards. See {@link idOf}. */
  readonly #boards = new Map<string, Board>();
  readonly #absent = new Map<Board, Absence>();
  readonly #budgeted: Disposable;
  /** The bytes that the budget knows of. */
  #countedBytes = 0;

  /** @param onGivenUp - Called in a turn of its own, after an absent board was given up. */
  constructor(environment: StreamsEnvironment, selections: Selections, onGivenUp: () => void) {
    this.#environment = environment;
    this.#selections = selections;
    this.#onGivenUp = onGivenUp;
    this.#budgeted = environment.keptBudget.add(this);
  }

  /** True if items must be passed to {@link push}, even if no consumer is connected. */
  get hasAbsent(): boolean {
    return this.#absent.size > 0;
  }

  get absent(): readonly Board[] {
    return [...this.#absent.keys()];
  }

  get bytes(): number {
    let bytes = 0;
    for (const board of this.#absent.keys()) bytes += bytesOf(board);
    return bytes;
  }

  /** Returns the queue of a board's previous subscription. That may still be connected, if the board has noticed its loss first. */
  find(claimant: Claimant, choiceId: string | undefined): NewestQueue | undefined {
    const board = this.#boards.get(idOf(claimant));
    return board?.choiceId === choiceId ? board?.queue : undefined;
  }

  /** Adds a board that has just subscribed, in place of its previous subscription. */
  open(board: Board): void {
    this.end(board.claimant);
    this.#boards.set(idOf(board.claimant), board);
  }

  /** Is told that the subscription of a board has ended, before that leaves its selection. */
  release(board: Board, reason: CloseReason): void {
    if (this.#boards.get(idOf(board.claimant)) !== board) return;
    const { context, keptBudget } = this.#environment;
    const giveUp = () => this.#giveUp(board);
    const place = isLinkLost(reason) && keptBudget.admitAbsent(board.claimant.peer, giveUp);
    if (!place) return this.end(board.claimant);
    board.selection.users++;
    this.#absent.set(board, { place, expiry: context.clock.after(absentConsumerMs, giveUp) });
    this.#updateBudget();
  }

  /** Adds what the selections have taken from the producer's next pack to the queues of the absent boards. */
  push(selected: ReadonlyMap<Selection, EncodedPack>): void {
    if (!this.hasAbsent) return;
    for (const { queue, selection } of this.#absent.keys()) {
      const pack = selected.get(selection);
      if (pack === undefined) continue;
      queue.push(pack);
      queue.trim();
    }
    this.#updateBudget();
  }

  /** Returns the items that wait for the absent boards, or that may not have reached them. */
  unserved(): UnservedItems[] {
    return this.absent
      .map(({ claimant, queue: { waiting, unconfirmed } }) => ({
        consumer: claimant.peer,
        items: waiting.items + unconfirmed.items,
        isLoss: waiting.items > 0,
      }))
      .filter(({ items }) => items > 0);
  }

  /** Keeps nothing more for a consumer. */
  end(claimant: Claimant): void {
    const board = this.#boards.get(idOf(claimant));
    this.#boards.delete(idOf(claimant));
    const absence = board && this.#absent.get(board);
    if (board === undefined || absence === undefined) return;
    this.#absent.delete(board);
    absence.expiry.cancel();
    absence.place[Symbol.dispose]();
    this.#selections.leave(board.selection, claimant.peer, true);
    this.#updateBudget();
  }

  close(): void {
    for (const { claimant } of this.absent) this.end(claimant);
    this.#budgeted[Symbol.dispose]();
  }

  bytesByPeer(): ReadonlyMap<PeerId, number> {
    const bytes = new Map<PeerId, number>();
    for (const board of this.#absent.keys()) {
      const { peer } = board.claimant;
      bytes.set(peer, (bytes.get(peer) ?? 0) + bytesOf(board));
    }
    return bytes;
  }

  /** Gives up whole boards, the largest first. */
  shrinkTo(bytes: number, peer?: PeerId): void {
    const boards = this.absent.filter((each) => peer === undefined || each.claimant.peer === peer);
    let excess = boards.reduce((sum, board) => sum + bytesOf(board), 0) - bytes;
    for (const board of boards.sort((one, other) => bytesOf(other) - bytesOf(one))) {
      if (excess <= 0) return;
      excess -= bytesOf(board);
      this.#giveUp(board);
    }
  }

  #giveUp({ claimant }: Board): void {
    this.end(claimant);
    // The budget gives up boards while a pack is being distributed, when no pending send may continue.
    this.#environment.context.clock.soon(this.#onGivenUp);
  }

  #updateBudget(): void {
    const added = this.bytes - this.#countedBytes;
    this.#countedBytes += added; // first, because the budget may shrink these queues
    this.#environment.keptBudget.count(added);
  }
}

function idOf({ peer, consumerId }: Claimant): string {
  return `${peer} ${consumerId}`;
}

/** The memory of a board's queue, in which each item has a buffer of its own. */
function bytesOf({ queue: { waiting, unconfirmed } }: Board): number {
  const items = waiting.items + unconfirmed.items;
  return waiting.bytes + unconfirmed.bytes + items * keptPackOverheadBytes;
}
