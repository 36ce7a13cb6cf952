import type { Mutant } from "../../../groups/test/campaign.ts";
import type { Plan } from "./simulation.ts";

function mutant(name: string, bug: string, from: string, to: string): Mutant<Plan> {
  return { name, bug, patches: [{ from, to }] };
}

/** Bugs that the model of the quota must find. */
export const mutants: readonly Mutant<Plan>[] = [
  mutant(
    "largest-capacity",
    "the largest capacity is the quota",
    "a.bytes - b.bytes ||",
    "b.bytes - a.bytes ||",
  ),
  mutant(
    "refuses-shrinking",
    "a key space above its quota refuses deletes",
    "if (growth.quota > 0 && quota.exceeds(0))",
    "if (growth.quota !== 0 && quota.exceeds(0))",
  ),
  mutant(
    "free-ttl",
    "the index of expiries is not counted",
    "entries + expiring, bytes + expiring * key.length",
    "entries + expiring, bytes",
  ),
  mutant(
    "clear-drops-limit",
    "a cleared collection loses its limit",
    "this.#ref.limit ?? collection.limit",
    "this.#ref.limit",
  ),
  mutant(
    "evicts-itself",
    "a write to a cache in a full key space evicts itself",
    "sparesOwn: !isTooLarge",
    "sparesOwn: false",
  ),
  mutant(
    "silent-eviction",
    "watchers take an eviction for a deletion",
    '? "expired" : "evicted"',
    '? "expired" : "deleted"',
  ),
  mutant(
    "old-entries-stay",
    "entries from before a map became a cache are not indexed",
    "for (const [key, entry] of found) this.#moveAge(",
    "for (const [key, entry] of []) this.#moveAge(",
  ),
  mutant(
    "endless-results",
    "jobs start although results have spent the reserve",
    "() => this.quota.exceeds(1)",
    "() => false",
  ),
  mutant(
    "jobs-stop",
    "no job starts in a full key space",
    "() => this.quota.exceeds(1)",
    "() => this.quota.exceeds(0)",
  ),
  mutant(
    "endless-locks",
    "locks are granted without limit",
    "quota.coordinationBytes > quota.reserveBytes",
    "false",
  ),
  mutant(
    "locks-stop",
    "locks share the reserve that results have spent",
    "quota.coordinationBytes > quota.reserveBytes",
    "quota.exceeds(1)",
  ),
];
