/**
 * The inbound connections that have not completed a handshake yet, by host. If there are too many,
 * the oldest connection of the host with the most is closed. So a flood from a few hosts displaces
 * its own connections, and not a peer on another host.
 */
export class HalfOpen<Item> {
  /** The connections of each host, oldest first. */
  readonly #hosts = new Map<string, Set<Item>>();
  readonly #hostOf = new Map<Item, string>();

  get size(): number {
    return this.#hostOf.size;
  }

  /** Adds a connection from a multiaddr. */
  add(item: Item, address: string): void {
    const host = hostOf(address);
    const items = this.#hosts.get(host) ?? new Set();
    this.#hosts.set(host, items.add(item));
    this.#hostOf.set(item, host);
  }

  /** Removes a connection that was admitted or has ended. */
  delete(item: Item): void {
    const host = this.#hostOf.get(item);
    if (host === undefined) return;
    this.#hostOf.delete(item);
    const items = this.#hosts.get(host);
    items?.delete(item);
    if (items?.size === 0) this.#hosts.delete(host);
  }

  /** Removes the connection that must end to make room, and returns it; `undefined` if there is none. */
  evict(): Item | undefined {
    let most: ReadonlySet<Item> = new Set();
    for (const items of this.#hosts.values()) if (items.size > most.size) most = items;
    const [oldest] = most;
    if (oldest !== undefined) this.delete(oldest);
    return oldest;
  }
}

/**
 * Returns the host of a multiaddr. For IPv6 it returns the /64 network, because a host can use any
 * number of addresses in it.
 */
export function hostOf(address: string): string {
  const [, kind = "", host = ""] = address.split("/");
  if (kind !== "ip6") return host;
  const [head = "", tail] = host.split("::").map((part) => (part === "" ? [] : part.split(":")));
  const zeros = tail === undefined ? 0 : Math.max(0, 8 - head.length - tail.length);
  const groups = [...head, ...Array<string>(zeros).fill("0"), ...(tail ?? [])];
  return groups.slice(0, 4).join(":");
}
