import { backoffMs, type PeerId } from "@mosaik/primitives";
import { systemRandom } from "@mosaik/primitives/system";
import { isInspectable } from "mosaik/internal";
import type { Entry, Reach } from "../model/fact.ts";
import { inspectorLimits } from "./config.ts";
import type { FactQueue } from "./fact-queue.ts";
import { Inspections } from "./inspections.ts";
import { type Inspection, type NodeNews, ServerLink } from "./server-link.ts";

const noAnswer =
  "The page keeps trying to connect. If mosaik inspect has ended, run it again and open its new URL.";

/** Records what the server and the nodes behind it report, and reconnects whenever the server is lost. */
export class Session {
  readonly #facts: Pick<FactQueue, "push">;
  readonly #report: (trouble: string) => void;
  readonly #inspections: Inspections;
  readonly #entries = new Map<string, Entry>();
  /** The peers from before a reconnection that the server has not named again yet. */
  #unconfirmed = new Set<string>();
  #link: ServerLink;
  #me = "";
  #reach: Reach = "no-server";
  #failures = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  /** @param report - Called with advice when the server is lost, and with an empty text when it is back. */
  constructor(facts: Pick<FactQueue, "push">, report: (trouble: string) => void) {
    this.#facts = facts;
    this.#report = report;
    this.#inspections = new Inspections(
      { inspect: (peer, options) => this.#link.inspect(peer, options) },
      facts,
    );
    this.#link = this.#connect();
  }

  /** The inspection of a peer, if it is open. */
  inspectionOf(peer: string): Inspection | undefined {
    return this.#inspections.of(peer);
  }

  /** Disconnects for good. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    this.#inspections.pause();
    this.#link.close();
  }

  #connect(): ServerLink {
    return new ServerLink(
      (news) => this.#hear(news),
      (reason) => this.#lose(reason),
    );
  }

  #hear(news: NodeNews): void {
    if (news.kind === "reach") {
      // While the server reaches no node, it cannot tell which of them have left.
      if (news.reach === "connected") {
        for (const peer of this.#unconfirmed)
          this.#hear({ kind: "left", peer, reason: "unnoticed" });
      }
      this.#setReach(news.reach);
      return;
    }
    this.#facts.push(news);
    if (news.kind === "began") {
      this.#me = news.me;
      this.#failures = 0;
      this.#unconfirmed = new Set(this.#entries.keys());
      this.#report("");
      return;
    }
    this.#unconfirmed.delete(news.peer);
    if (news.kind === "entry") this.#entries.set(news.peer, news.entry);
    else this.#entries.delete(news.peer);
    this.#updateInspections();
  }

  #lose(reason: string): void {
    if (this.#isClosed) return;
    this.#setReach("no-server");
    this.#report(reason || noAnswer);
    const delayMs = backoffMs(inspectorLimits.reconnect, ++this.#failures, systemRandom);
    this.#retry = setTimeout(() => {
      this.#link = this.#connect();
    }, delayMs);
  }

  #setReach(reach: Reach): void {
    if (reach === this.#reach) return;
    this.#reach = reach;
    this.#facts.push({ kind: "reach", reach });
    this.#updateInspections();
  }

  #updateInspections(): void {
    // Without a way to the network every inspection would fail, and that would be held against the nodes.
    if (this.#reach !== "connected") {
      this.#inspections.pause();
      return;
    }
    const peers = [...this.#entries].flatMap(([peer, entry]) =>
      peer === this.#me || isInspectable(entry) ? [peer] : [],
    );
    this.#inspections.follow(peers as PeerId[]); // They come from the server's catalog.
  }
}
