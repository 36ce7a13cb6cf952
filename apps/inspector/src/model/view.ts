import {
  assessNetwork,
  groupsOf,
  type ObservedGroup,
  type ObservedStream,
  streamsOf,
} from "mosaik/internal";
import type { NetworkHealth, Problem } from "mosaik/operations";
import type { NodeEvent } from "./fact.ts";
import { functionsOf, type RemoteFunction } from "./functions.ts";
import { missingPeer } from "./identity.ts";
import { observedNodesOf } from "./reports.ts";
import { sanitize } from "./sanitize.ts";
import type { Peer, Snapshot } from "./snapshot.ts";

/** Time between two assessments of the network, ms: they take longer than all else that is computed. */
const assessEveryMs = 500;

/** The health of the network at a time. */
export interface Assessment {
  readonly at: number;
  readonly health: NetworkHealth;
}

/** Most characters of each text of a problem. It may list several names of up to 123 characters. */
const textMax = 1_000;

/** The data that screens show: a snapshot, its events, and values computed from them. */
export class View {
  readonly snapshot: Snapshot;
  /** Oldest first. */
  readonly events: readonly NodeEvent[];
  #streams: ObservedStream[] | undefined;
  #functions: RemoteFunction[] | undefined;
  #groups: ObservedGroup[] | undefined;
  readonly #before: Assessment | undefined;
  #assessment: Assessment | undefined;
  #problems: readonly Problem[] | undefined;

  /** @param before - the last assessment, if the network has been followed since. */
  constructor(snapshot: Snapshot, events: readonly NodeEvent[], before?: Assessment) {
    this.snapshot = snapshot;
    this.events = events;
    this.#before = before;
  }

  get streams(): readonly ObservedStream[] {
    this.#streams ??= streamsOf(observedNodesOf(this.snapshot));
    return this.#streams;
  }

  get functions(): readonly RemoteFunction[] {
    this.#functions ??= functionsOf(this.snapshot);
    return this.#functions;
  }

  get groups(): readonly ObservedGroup[] {
    this.#groups ??= groupsOf(observedNodesOf(this.snapshot));
    return this.#groups;
  }

  /** The nodes that disappeared, as they were last known. */
  get missing(): readonly Peer[] {
    return this.health.missing.map(missingPeer);
  }

  get health(): NetworkHealth {
    return this.assessment.health;
  }

  /** The health, which may be that of a moment before. */
  get assessment(): Assessment {
    this.#assessment ??= this.#assess();
    return this.#assessment;
  }

  #assess(): Assessment {
    const { at, reach } = this.snapshot;
    const before = this.#before;
    // Stale data would let problems begin and end that never did.
    const isStale = reach !== "connected";
    if (before !== undefined && (isStale || at - before.at < assessEveryMs)) return before;
    const nodes = observedNodesOf(this.snapshot);
    const health = assessNetwork({ at, nodes, events: this.events }, before?.health);
    return { at, health };
  }

  /** The problems with sanitized texts, errors first. There are none while the inspector cannot see the network. */
  get problems(): readonly Problem[] {
    if (this.snapshot.reach !== "connected") return [];
    this.#problems ??= this.health.problems.map(sanitized);
    return this.#problems;
  }

  /** The problems of the last hour that are over, with sanitized texts, the newest first. */
  get pastProblems(): readonly Problem[] {
    return this.health.past.map(sanitized);
  }
}

function sanitized(problem: Problem): Problem {
  return {
    ...problem,
    title: sanitize(problem.title, textMax),
    evidence: sanitize(problem.evidence, textMax),
    remedy: sanitize(problem.remedy, textMax),
  };
}
