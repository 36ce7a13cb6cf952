import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { countOf, listOf } from "../format.ts";
import { type FoundProblem, found } from "../problem.ts";
import { dataOf, disagreeMs, spaceInTitle } from "./data.ts";

/** With fewer failure domains, no placement survives the loss of every one of them. */
const domainsNeeded = 3;

/** Finds the spaces that have the majority of their voters in one of several failure domains. */
export function failureDomainProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const { machines } = snapshot.placement;
  const inUse = machines.filter(({ drain }) => drain?.state !== "done");
  const domains = [...new Set(inUse.flatMap(({ failureDomain }) => failureDomain ?? []))].sort();
  if (domains.length < 2) return [];
  const couldSpread = domains.length >= domainsNeeded;
  const replicas = machines.flatMap(({ holds }) => holds);
  return snapshot.spaces.flatMap(({ name }) => {
    // A leader that has been replaced may not know it yet.
    const [leader] = replicas
      .flatMap(({ space, leads }) => (space === name ? (leads ?? []) : []))
      .sort((a, b) => b.term - a.term);
    const voters = leader?.members.filter(({ voting }) => voting).map(({ peer }) => peer) ?? [];
    return domains.flatMap((domain) => {
      const inside = machines
        .filter(({ peer, failureDomain }) => failureDomain === domain && voters.includes(peer))
        .map(({ peer }) => snapshot.nameOf(peer));
      if (2 * inside.length <= voters.length) return [];
      return found({
        kind: "data.one-failure-domain",
        about: name,
        severity: couldSpread ? "warning" : "notice",
        subject: dataOf(name),
        names: spaceInTitle(snapshot, name),
        evidence: `it stops if ${domain} fails, which has ${inside.length} of its ${countOf(voters.length, "voter")} (${listOf(inside.sort())}); the data nodes are in ${listOf(domains)}`,
        remedy: couldSpread
          ? `start data nodes outside ${domain} that list the space and have room for it, or choose a number of \`replicas\` that can be spread`
          : "start a data node in a third failure domain",
        command: "mosaik data status",
        graceMs: disagreeMs,
      });
    });
  });
}
