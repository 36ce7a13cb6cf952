import {
  condition,
  isMosaikError,
  type Logger,
  MosaikError,
  type Timer,
  type Watch,
} from "@mosaik/primitives";
import { Deadline, encodeHex, quoteArguments, sleep } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import type { ClientSessions } from "../../client/client-sessions.ts";
import { requestTimeoutMsOf, retryHeartbeats } from "../../config.ts";
import { type GroupStatus, hasStopped } from "../../groups.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import {
  firstLevel,
  type GroupSettings,
  positionMax,
  type RaftLimits,
  restorePositionStep,
  settingNames,
  settingsOf,
  settingsProblem,
} from "../../raft/limits.ts";
import type { SnapshotMeta } from "../../raft/log.ts";
import {
  type Configuration,
  configuration,
  type InstanceId,
  type MemberId,
  type MemberKind,
  successorName,
} from "../../raft/membership.ts";
import type { GroupLog, SnapshotStage } from "../../storage/port.ts";
import type { RaftDriver } from "../raft-driver.ts";

export interface OperatorActionsInit {
  readonly id: MemberId;
  readonly kind: MemberKind;
  readonly isVolatile: boolean;
  readonly context: Pick<ServiceContext, "clock" | "random">;
  readonly storage: GroupLog;
  readonly driver: RaftDriver;
  readonly definition: { readonly name: string; readonly latestLevel?: number };
  readonly bonds: Pick<PeerLinks, "commonMachineLevel">;
  /** The options of this member, which the settings of the group replace. */
  readonly limits: RaftLimits;
  readonly commands: Pick<ClientSessions<never>, "abandon">;
  readonly log: Logger;
  readonly status: Watch<GroupStatus>;
  /** Asks the leader to change settings. */
  readonly askLeader: (settings: Partial<GroupSettings>) => void;
}

/**
 * The actions of an operator at one member: they change the settings of the group, or continue it as a
 * new instance.
 */
export class OperatorActions {
  readonly #init: OperatorActionsInit;
  /** Settings of the group that differ from the options of this member, in words. */
  #otherSettings = "";

  constructor(init: OperatorActionsInit) {
    this.#init = init;
  }

  /** Logs once if the group's settings differ from this member's options. */
  compareSettings(settings: GroupSettings | undefined): void {
    const { limits, log } = this.#init;
    const others = settingNames.filter((name) => settings && settings[name] !== limits[name]);
    const text = others
      .map((name) => `${name} ${settings?.[name]}, not ${limits[name]}`)
      .join("; ");
    if (text !== "" && text !== this.#otherSettings) {
      const remedy = `change them with \`configure\` of the group, or mosaik groups configure ${quoteArguments(this.#init.definition.name)}`;
      log.info(`the settings of the group replace options of this member: ${text}`, { remedy });
    }
    this.#otherSettings = text;
  }

  /**
   * Changes settings of the group, and waits until the change is committed.
   *
   * @throws `RangeError` if the group cannot work with them, or `TIMEOUT`.
   */
  async configure(given: Partial<GroupSettings>): Promise<void> {
    const { context, driver, status, askLeader } = this.#init;
    const { clock } = context;
    const { limits } = driver.status;
    const wanted = settingsOf(given);
    const problem = settingsProblem({ ...limits, ...wanted });
    if (problem !== undefined) throw new RangeError(problem);
    const isDone = ({ settings }: GroupStatus): boolean =>
      settings !== undefined &&
      settingNames.every((name) => (wanted[name] ?? settings[name]) === settings[name]);
    let timer: Timer | undefined;
    const ask = (): void => {
      askLeader(wanted);
      timer = clock.after(retryHeartbeats * limits.heartbeatMs, ask); // bonds and leaders change
    };
    const timeoutMs = requestTimeoutMsOf(limits);
    using deadline = new Deadline(clock, timeoutMs, { reason: () => notConfigured(status.value) });
    ask();
    try {
      await condition(status, isDone, { signal: deadline.signal });
    } catch (error) {
      throw isMosaikError(error, "CLOSED") ? notConfigured(status.value) : error;
    } finally {
      timer?.cancel();
    }
  }

  /**
   * Continues the group as a new instance with this member alone: most voters are gone for good, or
   * an operator restores a state.
   */
  continueAlone(snapshot?: SnapshotMeta): InstanceId {
    const { commands, context, driver, log, isVolatile } = this.#init;
    const { clock, random } = context;
    const { instance: previous } = driver.status;
    const how = snapshot ? "restored" : "continued";
    const instance = successorName(
      previous,
      clock.now(),
      encodeHex(random.bytes(12)),
      how,
      isVolatile,
    );
    const why = snapshot ? "a state is restored" : "most voters are gone";
    log.warn(`${why}: this member continues the group`, { previous, instance });
    // Pending commands were decided on a state that the new instance may not have.
    commands.abandon();
    driver.post({ kind: "continue-alone", instance, ...(snapshot && { snapshot }) });
    return instance;
  }

  /**
   * Continues the group alone after a permanent loss of most voters, as an operator decided. First
   * waits for two election timeouts without a leader.
   *
   * @throws RangeError if the group has a leader, or this member cannot continue it.
   */
  async recover(): Promise<InstanceId> {
    const { context, driver, kind, status } = this.#init;
    const hasLeader = (): boolean => driver.leader !== undefined;
    const { maxElectionMs, heartbeatMs } = driver.status.limits;
    const waitMs = 2 * maxElectionMs - driver.staleMs;
    if (!hasLeader() && waitMs > 0) await sleep(context.clock, waitMs);
    // The survivors only begin to report their logs after the same two timeouts.
    for (let waitedMs = 0; waitedMs < maxElectionMs; waitedMs += heartbeatMs) {
      if (hasLeader() || driver.hasLongestLog) break;
      await sleep(context.clock, heartbeatMs);
    }
    if (hasLeader()) throw new RangeError("the group has a leader: there is nothing to recover");
    const { haltedBy, reason } = status.value;
    if (haltedBy === "entry") throw new RangeError(`the log cannot be continued: ${reason}`);
    if (!driver.hasLongestLog) {
      if (kind !== "data") throw new RangeError("an observer cannot continue the group");
      throw new RangeError(
        "another member should continue the group, or has not said how much of the log it has",
      );
    }
    return this.continueAlone();
  }

  /**
   * Stages a state that an operator is restoring. It gets a position beyond any that the group has
   * used, so that code which waits for a position or remembers one cannot confuse the two states.
   *
   * @throws `RangeError` if this member cannot lead.
   */
  stageState(position: number, term: number): SnapshotStage {
    const { id, kind, storage, isVolatile, driver } = this.#init;
    if (kind !== "data") throw new RangeError("an observer cannot restore a state");
    const own = { id, kind, voting: true, ...(isVolatile && { isVolatile }) } as const;
    const latest = Math.max(position, driver.status.lastIndex);
    const index = (Math.round(latest / restorePositionStep) + 2) * restorePositionStep;
    if (Math.max(index, term) >= positionMax) throw new RangeError("the state is damaged");
    return storage.stageSnapshot({
      index,
      term,
      configuration: configuration([own], this.#keptByRestore()),
      configurationIndex: index,
    });
  }

  /** The levels and the settings of a state that is restored now (R20). */
  #keptByRestore(): Omit<Configuration, "members"> {
    const { driver, definition, bonds } = this.#init;
    const present = driver.status.configuration;
    if (present.members.length > 0 || definition.latestLevel === undefined) return present;
    // A member without a log has no level to keep, and begins as if it founded the group with the nodes in sight.
    const machineLevel = bonds.commonMachineLevel;
    return machineLevel > firstLevel ? { machineLevel } : present;
  }

  /**
   * Replaces the state of the group by a staged one, in a new instance. Resolves with that instance
   * once the state is durable and in use here, or with `undefined` if this member stops before.
   *
   * @throws RangeError synchronously if this member has stopped, another restore came first, or a level has changed
   *   since the state was staged: nothing was changed.
   */
  restoreState(snapshot: SnapshotMeta): Promise<InstanceId | undefined> {
    const { status, driver } = this.#init;
    const { state, reason, instance: previous } = status.value;
    if (hasStopped(status.value))
      throw new RangeError(`the member has stopped: ${reason ?? state}`);
    if (snapshot.index <= driver.status.lastIndex)
      throw new RangeError("another state was restored during this upload");
    if (!haveSameLevels(snapshot.configuration, this.#keptByRestore()))
      throw new RangeError(
        "the level of the group has changed during this upload: restore the state again",
      );
    return this.#whenInUse(this.continueAlone(snapshot), previous);
  }

  async #whenInUse(
    instance: InstanceId,
    previous: GroupStatus["instance"],
  ): Promise<InstanceId | undefined> {
    const { status } = this.#init;
    const isInUse = (now: GroupStatus): boolean => now.instance !== previous && now.online;
    try {
      await condition(status, (now) => isInUse(now) || hasStopped(now));
    } catch (error) {
      if (!isMosaikError(error, "CLOSED")) throw error;
    }
    return hasStopped(status.value) ? undefined : instance;
  }
}

function haveSameLevels(a: Partial<Configuration>, b: Partial<Configuration>): boolean {
  return (a.level ?? firstLevel) === (b.level ?? firstLevel) && a.machineLevel === b.machineLevel;
}

function notConfigured({ leader }: GroupStatus): MosaikError {
  const reason = leader === undefined ? "it has no leader" : "its leader has not done it in time";
  const message = `the settings of the group were not changed: ${reason}`;
  return new MosaikError("TIMEOUT", message, { detail: "settings" });
}
