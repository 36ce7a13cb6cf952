import { MosaikError } from "@mosaik/primitives";
import { abortable, detached, onAbort, waitAtMost } from "@mosaik/primitives/internal";
import { reportIfHung } from "@mosaik/transport/internal";
import type { EngineRef } from "../../engine/operation.ts";
import type { SpaceOptions } from "../../engine/spaces/names.ts";
import type { KeyspaceClient } from "../client.ts";
import { checkLeaseMs } from "./acquire.ts";
import { Campaign, type Lead } from "./campaign.ts";
import { lockRef, nameKey } from "./names.ts";
import { electedStopMs } from "./term.ts";

/** Options of `node.lead`. */
export interface ElectionOptions extends SpaceOptions {
  /**
   * How long the other nodes wait after the leader has crashed or was cut off, in milliseconds,
   * from 500 ms to 10 minutes. Choose a value above the longest pause of the process. A function
   * that must stop gets this long to end, but between 5 and 60 seconds. If many functions
   * save through a shared pool when they stop, choose a time in which all of them can finish. Default: 10,000.
   */
  readonly leaseMs?: number | undefined;
  /**
   * Withdraws this node from the election when it aborts. If the function is running here, its
   * signal aborts too, and the next node takes over. The call then rejects with the reason.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Spreads many elections over their candidates, by a rendezvous hash of the name and the node. The
   * shares are roughly even, whatever the load of each function.
   *
   * A candidate is ready once it has stood for 20 seconds, but not for a minute after its function has
   * thrown, which doubles with each throw in a row, up to an hour. A leader steps down within five
   * seconds for a better candidate that is ready: its `signal` aborts, and it stands again.
   *
   * Ready candidates get their turn first, then those without this option, which never step down, then those that are
   * waiting after a throw, and last those that have only just come. An election without a leader starts at once, even
   * if no candidate is ready. A candidate's 20 seconds begin again after it has lost its lease or the data nodes. A
   * name whose lease an operator has ended therefore comes back when that node is ready again.
   *
   * Within each of these classes, the hash gives the candidates their rank. A node that joins takes only the names for
   * which it ranks best, and nodes may stand for different names.
   *
   * Default: false, so the candidates lead in the order of their arrival, and a leader never steps down.
   */
  readonly spread?: boolean | undefined;
}

/** The elections that a node takes part in. */
export class Campaigns {
  readonly #client: KeyspaceClient;
  readonly #collection: EngineRef;
  readonly #noun: "election" | "schedule";
  /** The latest call for each name, until its function and those of the calls before it have ended. */
  readonly #running = new Map<string, { stop: AbortController; ended: Promise<unknown> }>();
  #closed: MosaikError | undefined;

  /** @param noun - the word for an election in error and log messages. */
  constructor(client: KeyspaceClient, collection: EngineRef, noun: "election" | "schedule") {
    this.#client = client;
    this.#collection = collection;
    this.#noun = noun;
  }

  /**
   * Takes part in an election until it is stopped, and then rejects with the reason. Nobody has to handle that.
   *
   * @param runningWork - returns what a closing node lets finish before it stops the campaign, if there is anything.
   * @throws at once for invalid arguments, if the name is in use on this node, and after `close`.
   */
  start(
    name: string,
    lead: Lead,
    { leaseMs, signal, space, spread = false }: ElectionOptions,
    runningWork: () => Promise<void> | undefined = () => undefined,
  ): Promise<never> {
    const key = nameKey(`the ${this.#noun}`, name);
    const collection = lockRef(this.#collection, { sort: this.#noun, name }, { space });
    const request = { collection, key, leaseMs: checkLeaseMs(leaseMs) };
    if (this.#closed !== undefined) throw this.#closed;
    const { clock, lifecycle } = this.#client.context;
    const earlier = this.#running.get(name);
    if (lifecycle.hasHotReloads) {
      earlier?.stop.abort(new MosaikError("CLOSED", "a reloaded module has replaced the function"));
    }
    if (earlier?.stop.signal.aborted === false) {
      throw new RangeError(
        `this node already takes part in the ${this.#noun} "${name}"; use another name, or end that call first`,
      );
    }
    const stop = new AbortController();
    const listening = onAbort(signal, (reason) => stop.abort(reason));
    const title = `the ${this.#noun} "${name}"`;
    const campaign = new Campaign({
      client: this.#client,
      name,
      title,
      request,
      spreads: spread,
      ownsWork: this.#noun === "election",
      stopped: stop.signal,
    });
    const run = async (): Promise<never> => {
      if (earlier !== undefined) {
        // The function of a call that was stopped may still be running.
        using _hanging = reportIfHung(this.#client.context, {
          title: `the function of ${title}`,
          interrupted: earlier.stop.signal,
          stopMs: electedStopMs(request.leaseMs),
          stopped: stop.signal,
        });
        await abortable(earlier.ended, stop.signal);
      }
      return campaign.run(lead);
    };
    let isTerminated = false;
    const work = lifecycle.addWork(async (withinMs) => {
      const running = runningWork();
      if (running !== undefined) await waitAtMost(clock, withinMs, running);
      isTerminated = lifecycle.isTerminating && !stop.signal.aborted;
      stop.abort(new MosaikError("CLOSED", "the node is closed"));
      // A run that was allowed to finish may have used up `withinMs`, and still has to record its end.
      const stopMs = Math.min(electedStopMs(request.leaseMs), running ? Infinity : withinMs);
      await waitAtMost(clock, stopMs, campaign.drained ?? released);
      campaign.abandonTerm();
    });
    const done: Promise<never> = detached(run).finally(() => listening[Symbol.dispose]());
    const ended = Promise.allSettled([earlier?.ended, done]).then(() => {
      if (this.#running.get(name)?.stop === stop) this.#running.delete(name);
    });
    // The lock is kept for the handlers of the function's work, which a closing node must wait for too.
    const released = Promise.allSettled([done])
      .then(() => campaign.released)
      .then(() => work[Symbol.dispose]());
    this.#running.set(name, { stop, ended });
    // The function has been told to stop, but the code that awaits the election has not.
    const outcome = done.finally(() => (isTerminated ? lifecycle.untilExit(signal) : undefined));
    outcome.catch(() => {});
    return outcome;
  }

  /** Refuses new campaigns. The closing node has already stopped the others, and has waited for their functions. */
  async close(): Promise<void> {
    this.#closed ??= new MosaikError("CLOSED", "the node is closed");
    for (const { stop } of [...this.#running.values()]) stop.abort(this.#closed);
  }
}
