import type { PeerRule } from "@mosaik/discovery";
import { OncePerTurn, type PeerId, type Timer, waitAtMost } from "@mosaik/primitives";
import { type KeptGroup, type KeptGroups, TrustedServers } from "@mosaik/streams/advanced";
import { groupLimits } from "../config.ts";
import type { RetainedRun } from "../retention/retained-blocks.ts";
import { type GroupPosition, positionOf } from "./group-positions.ts";
import { type FeedingKeeper, HistoryFeed } from "./history-feed.ts";
import { PositionsFollower } from "./positions-link.ts";

/**
 * The consumer groups of one retained stream on one keeper. It feeds the groups whose members have
 * chosen this keeper, and copies the positions of all other groups so that it can take them over.
 *
 * It also remembers the other keepers across restarts. An absent keeper may have the items that are
 * missing here, so a group does not skip missing items until that keeper has answered or has been
 * given up on.
 */
export class GroupKeeper {
  readonly #keeper: FeedingKeeper;
  readonly #groups: KeptGroups;
  readonly #feeds = new Map<string, HistoryFeed>();
  readonly #followers = new Map<PeerId, PositionsFollower>();
  /**
   * The absent keepers, each with the timer that gives up on it and the problem that the status
   * shows in the meantime.
   */
  readonly #absent = new Map<PeerId, { readonly timer: Timer; problem?: Disposable }>();
  readonly #trusted: TrustedServers;
  readonly #catalogListener: Disposable;
  readonly #rightsListener: Disposable | undefined;
  readonly #onChange: () => void;
  #isStopped = false;

  /** `onChange` is called when {@link groups} or the known keepers have changed. */
  constructor(keeper: FeedingKeeper, allow: PeerRule | undefined, onChange: () => void) {
    const { environment, definition, positions } = keeper;
    const { context, discovery, streams } = environment;
    this.#keeper = keeper;
    this.#onChange = onChange;
    positions.addOwner(context.peer);
    this.#groups = streams.coordinateGroups(definition, {
      allow,
      hasRoomFor: (name, peer) => positions.hasRoomFor(name, peer),
      open: (group) => this.#open(group),
    });
    const log = context.log.child(definition.name);
    this.#trusted = TrustedServers.ofHistory(context.gate, definition, log);
    const nextReview = new OncePerTurn(context.clock, () => this.#review());
    this.#catalogListener = discovery.catalog.subscribe(() => nextReview.schedule());
    this.#rightsListener = this.#trusted.onReview(() => nextReview.schedule());
    this.#review();
  }

  /** The names of the groups that it coordinates. */
  get groups(): string[] {
    return [...this.#feeds.keys()];
  }

  /** True while it coordinates a group. */
  get hasGroups(): boolean {
    return this.#feeds.size > 0;
  }

  /**
   * Remembers keepers with a disk, including those that it only knows of from other nodes. Each
   * comes with the time of its last answer.
   */
  learn(keepers: ReadonlyMap<PeerId, number>): void {
    if (this.#isStopped) return;
    const { environment, positions, absentKeeperMs } = this.#keeper;
    for (const [keeper, seenAt] of keepers) {
      const isGivenUp = environment.context.clock.monotonic() - seenAt >= absentKeeperMs;
      if (isGivenUp || positions.durableKeepers.has(keeper) || positions.wasOwnedBy(keeper))
        continue;
      if (!positions.keepers.has(keeper) && positions.keepers.size >= groupLimits.keepersMax)
        continue;
      positions.keepers.add(keeper);
      positions.durableKeepers.add(keeper);
      positions.save();
      this.#onChange();
      this.#review();
      for (const feed of this.#feeds.values()) feed.review();
    }
  }

  /** Passes on what the history of this node has now. */
  onRetained(runs: readonly RetainedRun[]): void {
    for (const feed of [...this.#feeds.values()]) feed.onRetained(runs);
  }

  /**
   * Gives members a moment to finish their items, then disconnects them and stores the positions.
   * Idempotent.
   */
  async close(): Promise<void> {
    this.#isStopped = true;
    this.#catalogListener[Symbol.dispose]();
    this.#rightsListener?.[Symbol.dispose]();
    for (const follower of this.#followers.values()) follower.close();
    for (const peer of [...this.#absent.keys()]) this.#stopWaitingFor(peer);
    await this.#groups.close();
    await this.#keeper.positions.close();
  }

  #open(group: KeptGroup): HistoryFeed {
    const { environment, positions } = this.#keeper;
    const feed = new HistoryFeed(this.#keeper, group, () => {
      this.#feeds.delete(group.name);
      this.#onChange();
    });
    this.#feeds.set(group.name, feed);
    this.#onChange();
    positions.reserve(group.name, group.openedBy);
    this.#review();
    // A keeper that has just started would otherwise repeat all that the group did elsewhere in the meantime.
    const answers = Promise.all([...this.#followers.values()].map(({ answered }) => answered));
    const waiting = waitAtMost(environment.context.clock, groupLimits.answerWaitMs, answers);
    void waiting.then(() => feed.start());
    return feed;
  }

  #copy(group: GroupPosition): void {
    if (this.#isStopped || !this.#keeper.positions.merge(group)) return;
    // If the group has advanced further at another keeper, the queue here holds finished items. But
    // a position can also look new only because the progress here is not saved yet, and a restart
    // would then abort handlers for nothing.
    const feed = this.#feeds.get(group.name);
    if (feed?.isBehind(positionOf(group.offsets))) feed.group.restart();
  }

  /** Follows the keepers in the catalog, and starts to wait for those that have left it. */
  #review(): void {
    if (this.#isStopped) return;
    const { environment, definition, positions, servers } = this.#keeper;
    const { discovery } = environment;
    const present = new Set<PeerId>();
    for (const { peer } of discovery.catalog.value.offering("stream.history", definition.id)) {
      const info = discovery.info(peer);
      if (info === undefined || servers?.(info) === false) continue;
      if (this.#trusted.includes(info)) present.add(peer);
    }
    for (const keeper of present) {
      this.#stopWaitingFor(keeper);
      if (this.#followers.has(keeper)) continue;
      const onPosition = (group: GroupPosition): void => this.#copy(group);
      const init = { environment, definition, keeper, onPosition };
      this.#followers.set(keeper, new PositionsFollower(init));
      if (positions.keepers.has(keeper) || positions.keepers.size >= groupLimits.keepersMax)
        continue;
      positions.keepers.add(keeper);
      positions.save();
    }
    for (const [keeper, follower] of this.#followers) {
      if (present.has(keeper)) continue;
      follower.close();
      this.#followers.delete(keeper);
    }
    for (const keeper of positions.keepers) if (!present.has(keeper)) this.#waitFor(keeper);
  }

  #waitFor(keeper: PeerId): void {
    const { environment, definition, absentKeeperMs } = this.#keeper;
    const { clock, diagnostics } = environment.context;
    const absent = this.#absent.get(keeper) ?? {
      timer: clock.after(absentKeeperMs, () => this.#giveUp(keeper)),
    };
    this.#absent.set(keeper, absent);
    if (!this.hasGroups) return;
    const text =
      "another keeper of a stream is away; consumer groups wait for it wherever items may be missing here, such as after the start of a producer: start that keeper again";
    const facts = { stream: definition.name, keeper };
    absent.problem ??= diagnostics.addProblem("history.keeper-away", text, facts);
  }

  #stopWaitingFor(keeper: PeerId): void {
    const absent = this.#absent.get(keeper);
    absent?.timer.cancel();
    absent?.problem?.[Symbol.dispose]();
    this.#absent.delete(keeper);
  }

  #giveUp(keeper: PeerId): void {
    const { environment, definition, positions } = this.#keeper;
    this.#stopWaitingFor(keeper);
    positions.giveUp(keeper);
    this.#onChange();
    if (positions.all.length > 0) {
      const text =
        "another keeper of this stream has been away for too long; consumer groups no longer wait for it, and items that only it has become a gap";
      environment.context.log.child(definition.name).warn(text, { keeper });
    }
    for (const feed of this.#feeds.values()) feed.review();
  }
}
