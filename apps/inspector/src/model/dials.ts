// A dial names a peer or only an address, and nodes go on dialling a run that has ended. This file finds who was meant.
import { isId } from "@mosaik/primitives/internal";
import {
  type DialAttempt,
  DialsSection,
  formatAddress,
  peerOfAddress,
} from "@mosaik/transport/internal";
import { isBeforeStart } from "mosaik/internal";
import { isFormerRun } from "./identity.ts";
import { reportOf } from "./reports.ts";
import { type Peer, type Snapshot, sectionOf } from "./snapshot.ts";

/** The peer that the target of a dial names, by its id or at the end of its address. */
export function peerOfTarget(target: string): string | undefined {
  return /[0-9a-f]{64}/.exec(target)?.[0] ?? peerOfAddress(target);
}

/** The peers that have or had an address. */
export interface AddressOwners {
  readonly running: readonly string[];
  /** The one that left last comes first, as far as that is known. */
  readonly former: readonly string[];
}

/** Finds the owners of an address, which may be a seed as the user wrote it, such as `10.0.0.2:4180`. */
export function ownersOf(address: string, { peers, departed }: Snapshot): AddressOwners {
  const wanted = formatAddress(address);
  const isWanted = (other: string): boolean => formatAddress(other) === wanted;
  const among = (all: readonly Peer[]): string[] =>
    all.filter(({ entry }) => entry?.addresses.some(isWanted)).map(({ id }) => id);
  // A page that was opened after a crash has never seen the entry, but the nodes have tried its addresses.
  const dialled = [...peers.values()]
    .flatMap((peer) => Object.entries(sectionOf(peer, DialsSection) ?? {}))
    .filter(([target]) => isId(target) && !peers.has(target))
    .filter(([, all]) => all.some(({ tried }) => tried?.some((one) => isWanted(one.address))))
    .map(([target]) => target);
  return {
    running: among([...peers.values()]),
    former: [...among(departed).reverse(), ...dialled],
  };
}

/** The dials of a node, newest first. Failures to reach a former run of a node that runs again are left out. */
export function dialsOf(peer: Peer, snapshot: Snapshot): (DialAttempt & { target: string })[] {
  const dialler = reportOf(peer);
  return Object.entries(sectionOf(peer, DialsSection) ?? {})
    .flatMap(([target, attempts]) => {
      const id = peerOfTarget(target);
      const running = snapshot.peers.get(id ?? "");
      const isOutdated = (at: number): boolean =>
        running === undefined
          ? id !== undefined && isFormerRun(snapshot, id)
          : isBeforeStart(at, dialler, reportOf(running));
      return attempts
        .filter(({ ok, at }) => ok || !isOutdated(at))
        .map((attempt) => ({ target, ...attempt }));
    })
    .sort((a, b) => b.at - a.at);
}
