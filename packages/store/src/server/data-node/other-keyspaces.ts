import type { Discovery } from "@mosaik/discovery";
import type { GroupStatus } from "@mosaik/groups";
import { type Digest, digest, type PeerId, type Timer } from "@mosaik/primitives";
import { abortable, Deadline, every } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { dataNodeOffer, spaceOffer } from "../../client/offers.ts";
import {
  dataNodeDialTimeoutMs,
  lookAroundMs,
  otherKindIntervalMs,
  splitReportMs,
} from "../../config.ts";
import { keepData } from "../../engine/rights.ts";
import { type DataNodeStatus, keyspaceProtocol } from "../../engine/wire.ts";
import type { KeyspaceGroup } from "./member.ts";

/** What {@link OtherKeyspaces} needs of its data node. */
export interface OtherKeyspacesInit {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly space: string;
  readonly group: KeyspaceGroup;
  readonly isDurable: boolean;
  /** As `DataNodeWiring.mayBeSeed`. */
  readonly mayBeSeed: boolean;
  /** Called when `problem` may have changed. */
  readonly changed: () => void;
}

const messages = {
  memoryMeetsDisk:
    'this node has data: "memory", but the data nodes of its network keep the key space on disk, and the two never ' +
    "mix. It keeps no data and works as a client: leave `data` out, and give it a `dir` if it is to be a data node",
  diskMeetsMemory:
    "this node has a `dir`, but the data nodes of its network keep the key space in memory, and the two never mix. " +
    'It keeps no data and works as a client, so **nothing it writes is on disk**: pass data: "memory" or data: false, ' +
    "or stop all data nodes in memory and then start this one again",
  foreignFolder:
    "the folder of this data node holds another key space than the one that runs in its network, so it serves no " +
    "requests. Its data is untouched. To join the running key space, stop this node and move its folder away; to use " +
    "the data in the folder, stop the other data nodes and start it again",
  twoInstances:
    "the network has two key spaces that were started apart (split brain), and each client sees only one of them. " +
    "Stop the data nodes of the one that you do not want, move their folders away if they keep it on disk, and " +
    "start them again with the others as their seeds. Writes to that one are not merged",
  waitsForRunning:
    "the data node has found a key space that was started before, and joins it once that has a leader. If most of " +
    "its data nodes are gone, see `mosaik data recover`, or stop the remaining ones to begin without their data",
  twoKinds:
    "the network has two key spaces, one on disk and one in memory (split brain), and each client sees only one of " +
    'them. Stop the nodes with data: "memory", or give them another network name',
} as const;

/** The id under which data nodes announce where they keep a space. */
function storageOffer(space: string, isDurable: boolean): Digest {
  return digest("mosaik/keyspace/storage", space, isDurable ? "disk" : "memory");
}

/**
 * Keeps a data node from starting its space a second time, and reports when there are two instances all the same.
 * Spaces with other names, and their data nodes, are no concern of it.
 *
 * A newcomer is refused: a data node without data that meets data nodes of the other kind (memory or disk), or one
 * whose folder holds another instance and that has not served anybody yet. If both sides have served, either may hold
 * acknowledged writes, so both go on and report the split until an operator chooses.
 *
 * A key space in memory that nobody has written to has nothing to lose, so its data node joins the other one by itself.
 */
export class OtherKeyspaces implements Disposable {
  readonly #init: OtherKeyspacesInit;
  readonly #resources: Disposable[];
  readonly #closing = new AbortController();
  readonly #lookingAround: Timer;
  /** Data nodes of the other kind that were asked for their status, and whether their key space has started. */
  readonly #otherKind = new Map<PeerId, "asking" | "started" | "blank">();
  #stopAsking: (() => void) | undefined;
  #hasLookedAround = false;
  #hasServed = false;
  #waitsForRunning = false;
  /** Why this data node is refused, and the instance that it was in at that time. */
  #refusal: { readonly message: string; readonly instance: string } | undefined;
  #conflict: { readonly timer: Timer; isLasting: boolean } | undefined;
  #shown: { readonly message: string; readonly problem: Disposable } | undefined;

  constructor(init: OtherKeyspacesInit) {
    const { context, discovery, group, isDurable } = init;
    this.#init = init;
    if (!isDurable) discovery.keepSeedsConnected();
    this.#lookingAround = context.clock.after(lookAroundMs, () => {
      this.#hasLookedAround = true;
      init.changed();
    });
    const catalogChanged = (): void => {
      this.#findOtherKind();
      this.#review();
    };
    this.#resources = [
      discovery.offer(dataNodeOffer.kind, storageOffer(init.space, isDurable)),
      discovery.catalog.subscribe(catalogChanged),
      discovery.joined.subscribe(() => this.#review()),
      group.overview.subscribe(() => this.#review()),
    ];
    catalogChanged();
  }

  /** The reason why this data node is refused, or `undefined` if it is not. */
  get refusal(): string | undefined {
    return this.#refusal?.message;
  }

  /** The reason why this data node must not serve requests, or `undefined` if it may. */
  get problem(): string | undefined {
    if (this.#refusal !== undefined) return this.#refusal.message;
    if (this.#waitsForRunning) return messages.waitsForRunning;
    return this.#hasLookedAround
      ? undefined
      : "the data node is still looking for other data nodes";
  }

  /**
   * Records that the data node is ready for requests. From now on it does not count as a newcomer.
   */
  serving(): void {
    this.#hasServed = true;
  }

  /** Whether it is up to this data node to join another instance, given that it has seen no write in its own. */
  mayGiveWay(isOtherOlder: boolean): boolean {
    const { overview, me } = this.#init.group;
    // Other voters may have confirmed a write that has not arrived here yet.
    if (overview.value.members.some(({ id, voting }) => voting && id !== me)) return false;
    // The younger instance goes first, so that two empty ones do not change places.
    return isOtherOlder || this.#conflict?.isLasting === true;
  }

  [Symbol.dispose](): void {
    this.#stop();
    this.#show(undefined);
  }

  #stop(): void {
    this.#closing.abort();
    this.#lookingAround.cancel();
    this.#conflict?.timer.cancel();
    this.#stopAsking?.();
    for (const resource of this.#resources.splice(0)) resource[Symbol.dispose]();
  }

  #review(): void {
    if (this.#closing.signal.aborted) return;
    const before = this.problem;
    const status = this.#init.group.overview.value;
    const hasOtherVoter = status.members.some(
      ({ id, voting, bonded }) => voting && bonded && id !== this.#init.group.me,
    );
    this.#hasLookedAround ||= hasOtherVoter || this.#knowsAllDataNodes(status);
    this.#timeConflict(status);
    // An operator has chosen the other instance, or further data nodes vouch for this instance.
    if (hasOtherVoter || this.#refusal?.instance !== status.instance) this.#refusal = undefined;
    // After a recovery, a former member meets the new instance and follows it within seconds. It has no leader
    // meanwhile, so only a data node that could serve on its own has to be refused at once.
    const isForeign = status.conflicts.length > 0 && (status.online || this.#conflict?.isLasting);
    const isNewcomer = !this.#hasServed && !hasOtherVoter;
    this.#waitsForRunning = isNewcomer && !this.#init.isDurable && status.conflicts.length > 0;
    if (isForeign && this.#init.isDurable && isNewcomer) {
      this.#refusal = { message: messages.foreignFolder, instance: status.instance };
    }
    if (this.#refusal !== undefined) this.#show("data.refused", this.#refusal.message);
    else if (this.#conflict?.isLasting) this.#show("data.split", messages.twoInstances);
    else if ([...this.#otherKind.values()].includes("started"))
      this.#show("data.split", messages.twoKinds);
    else this.#show(undefined);
    if (this.problem !== before) this.#init.changed();
  }

  /** True if every data node of the space in the catalog is a member of this instance. A lone process knows that at once. */
  #knowsAllDataNodes({ members }: GroupStatus): boolean {
    const { discovery, isDurable, mayBeSeed } = this.#init;
    // After a restart, the others are not in the catalog until they have dialled this node again.
    if (mayBeSeed && !isDurable) return false;
    const { kind, id } = spaceOffer(this.#init.space);
    if (!discovery.joined.value || discovery.isAsking(kind, id)) return false;
    return discovery.catalog.value
      .offering(kind, id)
      .every((other) => members.some(({ peer }) => peer === other.peer));
  }

  /** Instances also meet for a moment during a restore, a recovery or a merge, which is no reason for an alarm. */
  #timeConflict({ conflicts }: GroupStatus): void {
    if (conflicts.length === 0) {
      this.#conflict?.timer.cancel();
      this.#conflict = undefined;
      return;
    }
    this.#conflict ??= {
      isLasting: false,
      timer: this.#init.context.clock.after(splitReportMs, () => {
        if (this.#conflict !== undefined) this.#conflict.isLasting = true;
        this.#review();
      }),
    };
  }

  /** Asks the data nodes of the other kind for their status, because the catalog also lists nodes that have crashed. */
  #findOtherKind(isRepeat = false): void {
    if (this.#closing.signal.aborted) return;
    const { context, discovery, isDurable } = this.#init;
    const others = discovery.catalog.value
      .offering(dataNodeOffer.kind, storageOffer(this.#init.space, !isDurable))
      .map(({ peer }) => peer);
    for (const peer of this.#otherKind.keys()) {
      if (!others.includes(peer)) this.#otherKind.delete(peer);
    }
    for (const peer of others) {
      const known = this.#otherKind.get(peer);
      if (known === undefined || (isRepeat && known === "blank")) void this.#ask(peer);
    }
    if (others.length > 0) {
      this.#stopAsking ??= every(context.clock, otherKindIntervalMs, () =>
        this.#findOtherKind(true),
      );
    } else {
      this.#stopAsking?.();
      this.#stopAsking = undefined;
    }
  }

  async #ask(peer: PeerId): Promise<void> {
    const { context, group, isDurable } = this.#init;
    this.#otherKind.set(peer, "asking");
    const other = await statusOf(context, this.#init.space, peer, this.#closing.signal);
    if (this.#closing.signal.aborted || !this.#otherKind.has(peer)) return;
    const hasStarted = other !== undefined && other.origin !== "";
    this.#otherKind.set(peer, hasStarted ? "started" : "blank");
    // If neither key space has started, the in-memory key space gives way.
    const givesWay = hasStarted || (other !== undefined && !isDurable);
    if (!givesWay || group.overview.value.instance !== "") return this.#review();
    const message = isDurable ? messages.diskMeetsMemory : messages.memoryMeetsDisk;
    this.#refusal = { message, instance: "" };
    this.#stop();
    this.#show("data.refused", message, { other: context.names.of(peer) });
    // Without its member, this node can never help to start a second key space.
    await group.close();
  }

  #show(name: string | undefined, message?: string, facts: { other?: string } = {}): void {
    if (this.#shown?.message === message) return;
    this.#shown?.problem[Symbol.dispose]();
    this.#shown = undefined;
    if (name === undefined || message === undefined) return;
    const { log, diagnostics } = this.#init.context;
    log.error(message, facts);
    this.#shown = { message, problem: diagnostics.addProblem(name, message, facts) };
  }
}

/** The status of another data node, or `undefined` if it does not answer or may not keep data. */
export async function statusOf(
  context: ServiceContext,
  space: string,
  peer: PeerId,
  closing: AbortSignal,
): Promise<DataNodeStatus | undefined> {
  const deadline = new Deadline(context.clock, dataNodeDialTimeoutMs, { signal: closing });
  const { signal } = deadline;
  try {
    const link = await context.open(keyspaceProtocol(space), peer, { signal });
    // Any peer could otherwise keep the data nodes from starting, by claiming to have a key space of the other kind.
    if (context.gate.checksGrants && !(await context.gate.decide({ peer }, keepData))) {
      link.close();
      return undefined;
    }
    const answer = new Promise<DataNodeStatus | undefined>((resolve) => {
      link.listen({
        message: (message) => resolve(message.kind === "status" ? message.status : undefined),
        closed: () => resolve(undefined),
      });
    });
    link.send({ kind: "ping" });
    return await abortable(answer, signal).finally(() => link.close());
  } catch {
    return undefined; // it is asked again for as long as it is in the catalog
  } finally {
    deadline[Symbol.dispose]();
  }
}
