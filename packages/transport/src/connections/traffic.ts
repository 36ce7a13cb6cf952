import type { LinkTraffic } from "../link-migration.ts";

/** A link whose traffic is counted. */
interface Counted {
  readonly protocol: string;
  readonly traffic: LinkTraffic;
}

interface Account {
  /**
   * The traffic that each open link had before it used this connection, because it may have
   * migrated here.
   */
  readonly open: Map<Counted, LinkTraffic>;
  bytesSent: number;
  bytesReceived: number;
}

/** The traffic of a connection by protocol, closed links included. */
export class Traffic {
  readonly #accounts = new Map<string, Account>();

  /** Starts counting a link. */
  opened(link: Counted): void {
    const account = this.#accounts.get(link.protocol) ?? { open: new Map(), ...none };
    this.#accounts.set(link.protocol, account);
    account.open.set(link, link.traffic);
  }

  /** Stops counting a link, and keeps its totals. */
  closed(link: Counted): void {
    const account = this.#accounts.get(link.protocol);
    const before = account?.open.get(link);
    if (account === undefined || before === undefined) return;
    account.open.delete(link);
    account.bytesSent += link.traffic.bytesSent - before.bytesSent;
    account.bytesReceived += link.traffic.bytesReceived - before.bytesReceived;
  }

  /** The traffic of each protocol. */
  describe(): Record<string, LinkTraffic & { readonly links: number }> {
    return Object.fromEntries([...this.#accounts].map(([id, account]) => [id, sumOf(account)]));
  }
}

const none = { bytesSent: 0, bytesReceived: 0 };

function sumOf({ open, bytesSent, bytesReceived }: Account): LinkTraffic & { links: number } {
  const sum = { links: open.size, bytesSent, bytesReceived, backlogBytes: 0 };
  for (const [{ traffic }, before] of open) {
    sum.bytesSent += traffic.bytesSent - before.bytesSent;
    sum.bytesReceived += traffic.bytesReceived - before.bytesReceived;
    sum.backlogBytes += traffic.backlogBytes;
  }
  return sum;
}
