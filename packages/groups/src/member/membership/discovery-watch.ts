import type { PeerLinks } from "../../peers/peer-links.ts";
import type { MemberInit } from "../member-init.ts";
import { noGroupText } from "../monitoring/group-problems.ts";
import type { GroupStatusSource } from "../monitoring/status.ts";
import type { RaftDriver } from "../raft-driver.ts";
import { FailureDomains } from "./failure-domains.ts";

const existsObstacle = "it exists on other nodes, and this node has not been given a copy";

interface DiscoveryWatchInit
  extends Pick<MemberInit, "context" | "discovery" | "kind" | "lacksStorage" | "placed"> {
  readonly driver: RaftDriver;
  readonly bonds: PeerLinks;
  readonly statusSource: GroupStatusSource;
}

/** Tells the Raft core what discovery knows: the members' failure domains, and whether it may bootstrap the group. */
export class DiscoveryWatch {
  readonly #init: DiscoveryWatchInit;
  readonly #domains: FailureDomains;
  #subscriptions: Disposable[] = [];
  /** What the core was last told about bootstrapping. */
  #reported: { readonly obstacle: string | undefined } | undefined;
  #isClosed = false;

  constructor(init: DiscoveryWatchInit) {
    this.#init = init;
    this.#domains = new FailureDomains(init.discovery, (domains) =>
      init.driver.post({ kind: "domains", domains }),
    );
  }

  start(): void {
    const { context, discovery, placed } = this.#init;
    const review = (): void => this.review();
    this.#subscriptions = [
      discovery.catalog.subscribe(review),
      discovery.joined.subscribe(review),
      context.connections.subscribe(review), // a new connection may show that this node's clock is wrong
    ];
    if (placed) this.#subscriptions.push(placed.exists.subscribe(review));
    review();
  }

  close(): void {
    this.#isClosed = true;
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
  }

  review(): void {
    this.reviewDomains();
    this.#reviewBootstrapConditions();
  }

  reviewDomains(): void {
    this.#domains.review(this.#init.statusSource.peers);
  }

  #reviewBootstrapConditions(): void {
    const { context, discovery, driver, bonds, kind, lacksStorage, placed } = this.#init;
    const hasGroup = driver.status.lastIndex > 0;
    if (this.#isClosed || hasGroup) return;
    const exists = placed?.exists.value === true;
    let obstacle = exists ? existsObstacle : bonds.obstacle;
    if (kind === "observer")
      obstacle = noGroupText({ hasBonds: bonds.peers.length > 0, obstacle, lacksStorage });
    if (this.#reported && this.#reported.obstacle === obstacle) return;
    this.#reported = { obstacle };
    context.log.debug("before the group begins", { obstacle });
    driver.post({ kind: "bootstrap-conditions", obstacle, exists, wallMs: discovery.clock.wallMs });
  }
}
