import type { Discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";

/** The prefix of the tag that says in which failure domain a node is: `failure-domain=a`. */
const domainTag = "failure-domain=";

/**
 * The failure domains of a group's members, such as data centres or racks, by the tags of their nodes. The domain of a member that
 * is not in the catalog is the last known one.
 */
export class FailureDomains {
  readonly #discovery: Discovery;
  readonly #changed: (domains: ReadonlyMap<string, string>) => void;
  #domains: ReadonlyMap<string, string> = new Map();

  constructor(discovery: Discovery, changed: (domains: ReadonlyMap<string, string>) => void) {
    this.#discovery = discovery;
    this.#changed = changed;
  }

  /** Reads the failure domains of the members again. */
  review(members: readonly PeerId[]): void {
    const { me, peers } = this.#discovery.catalog.value;
    const domains = new Map<string, string>();
    for (const peer of [...members, me.peer]) {
      const entry = peer === me.peer ? me : peers.get(peer);
      const domain = entry === undefined ? this.#domains.get(peer) : failureDomainOf(entry.tags);
      if (domain !== undefined) domains.set(peer, domain);
    }
    const isSame =
      domains.size === this.#domains.size &&
      [...domains].every(([peer, domain]) => this.#domains.get(peer) === domain);
    this.#domains = domains;
    if (!isSame) this.#changed(domains);
  }
}

/** The failure domain that tags name: the first of several. An empty value, as from an unset variable, names none. */
export function failureDomainOf(tags: ReadonlySet<string>): string | undefined {
  const [first] = [...tags].filter((tag) => tag.startsWith(domainTag) && tag !== domainTag).sort();
  return first?.slice(domainTag.length);
}
