import { orphanElections } from "../../config.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import { isMemoryInstance, type MemberId } from "../../raft/membership.ts";
import type { MemberInit } from "../member-init.ts";
import type { GroupStatusSource } from "../monitoring/status.ts";
import type { RaftDriver } from "../raft-driver.ts";
import { DepartedNodes } from "./instances.ts";

interface OrphanWatchInit extends Pick<MemberInit, "discovery" | "kind"> {
  readonly id: MemberId;
  readonly driver: RaftDriver;
  readonly bonds: PeerLinks;
  readonly statusSource: GroupStatusSource;
  /** Continues the group as a new instance, from this member's log. */
  readonly startAgain: () => void;
}

/** Starts an in-memory group again if it has lost so many voters that it will never have a leader (R22). */
export class OrphanWatch {
  readonly #init: OrphanWatchInit;
  readonly #departed: DepartedNodes;
  readonly #closing = new AbortController();

  constructor(init: OrphanWatchInit) {
    this.#init = init;
    this.#departed = new DepartedNodes(init.discovery);
  }

  start(): void {
    void this.#departed.follow(this.#closing.signal);
  }

  close(): void {
    this.#closing.abort();
  }

  /** Called after each step of the Raft core. */
  review(): void {
    if (this.#isOrphaned && this.#init.driver.hasLongestLog) this.#init.startAgain();
  }

  get #isOrphaned(): boolean {
    const { id, kind, driver, bonds, statusSource } = this.#init;
    if (kind === "observer") return false; // an observer waits for a member to start the group again
    const status = statusSource.overview.value;
    if (status.leader !== undefined || !isMemoryInstance(status.instance)) return false;
    const { maxElectionMs, founders } = driver.status.limits;
    if (driver.staleMs <= orphanElections * maxElectionMs) return false;
    return this.#departed.mayStartAgain({
      id,
      status,
      isBonded: (member) => bonds.has(member),
      isLeaving: (member) => driver.isLeaving(member),
      restartCandidates: driver.restartCandidates,
      founders,
    });
  }
}
