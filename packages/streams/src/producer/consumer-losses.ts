import type { Clock, PeerId } from "@mosaik/primitives";
import { lossAccountsMax } from "../config.ts";
import type { ProducedStream } from "../diagnostics.ts";
import { LossCount } from "../losses/loss-count.ts";
import type { SelectionState } from "../wire.ts";
import type { OutgoingStream } from "./outgoing-stream.ts";

/** What a producer knows about the losses of one consumer. */
interface LossAccount {
  readonly peer: PeerId;
  readonly consumerKey: string;
  readonly lost: LossCount;
  /** The part of `lost` that the consumer will hear of only when it subscribes again. */
  untold: number;
  /** How far the consumer had come in its selection when its last subscription ended. */
  selection: SelectionState | undefined;
}

/**
 * Counts the items that each consumer of a producer has lost, across its subscriptions. A consumer knows its own losses
 * best, so tools use this count for consumers that they cannot ask.
 */
export class ConsumerLosses {
  readonly #clock: Clock;
  readonly #all: LossCount;
  /** The first account is the next to be forgotten. */
  readonly #accounts = new Map<string, LossAccount>();
  /** The subscriptions that have ended, or whose consumer has come back over another link. */
  readonly #ended = new WeakSet<OutgoingStream>();

  /** @param all - The count of the whole producer, which is kept up to date too. */
  constructor(clock: Clock, all: LossCount) {
    this.#clock = clock;
    this.#all = all;
  }

  /** Counts items that were dropped from the queue of a subscription. */
  countDropped(stream: OutgoingStream, items: number): void {
    if (items > 0 && !this.#ended.has(stream)) this.count(stream, items);
  }

  /** Counts items that the consumer of a subscription will never get. */
  count(stream: OutgoingStream, items: number): void {
    if (items <= 0) return;
    this.#accountOf(stream).lost.add(items);
    this.#all.add(items);
  }

  /** Notes the end of a subscription. `givenUp` is the number of its waiting items that are lost with it. */
  end(stream: OutgoingStream, givenUp = 0): void {
    if (this.#ended.has(stream)) return;
    this.#ended.add(stream);
    this.count(stream, givenUp);
    const account = this.#accounts.get(stream.account);
    if (account === undefined || stream.queue.policy === "latest") return;
    const { untoldDropped, unsentItems, selection } = stream;
    account.untold += givenUp + untoldDropped;
    account.selection = selection && {
      ...selection.state,
      selected: selection.state.selected - unsentItems - untoldDropped,
    };
  }

  /**
   * Replaces what was counted at the end of a consumer's last subscription by what it has really missed. That is more
   * if items were sent meanwhile, and less if recent items or a state make up for some.
   *
   * @param missed - The items between its position and the start of `stream`, including those that it does not select.
   * @param selection - Where `stream` starts in its selection.
   */
  resume(stream: OutgoingStream, missed: number, selection: SelectionState | undefined): void {
    if (stream.isPassive || stream.queue.policy === "latest") return;
    const account = this.#accounts.get(stream.account);
    const before = account?.selection;
    // There is no telling how many of the missed items the consumer wanted.
    if (stream.selection?.filter !== undefined && before === undefined) return;
    const isSameSelection = selection !== undefined && before?.number === selection.number;
    const lost = isSameSelection ? Math.min(missed, selection.selected - before.selected) : missed;
    const more = Math.max(0, lost) - (account?.untold ?? 0);
    this.count(stream, more);
    if (account === undefined) return;
    account.untold = 0;
    if (more >= 0) return;
    account.lost.takeBack(-more);
    this.#all.takeBack(-more);
  }

  describe(): ProducedStream["losses"] {
    return [...this.#accounts.values()].map(({ peer, consumerKey, lost, untold }) => ({
      peer,
      consumerKey,
      ...lost.figures,
      untold,
    }));
  }

  #accountOf({ account: key, info: { peer }, consumerKey }: OutgoingStream): LossAccount {
    const account = this.#accounts.get(key) ?? {
      peer,
      consumerKey,
      lost: new LossCount(this.#clock),
      untold: 0,
      selection: undefined,
    };
    // Only a full table needs its order, and a slow consumer comes here in every turn.
    if (this.#accounts.size >= lossAccountsMax && !this.#accounts.delete(key)) {
      const [oldest = key] = this.#accounts.keys();
      this.#accounts.delete(oldest);
    }
    this.#accounts.set(key, account);
    return account;
  }
}
