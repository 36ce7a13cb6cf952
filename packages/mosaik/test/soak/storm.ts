import { rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { sample } from "@mosaik/primitives";
import type { Cluster, Host } from "./cluster.ts";
import type { Scene, SoakStory } from "./story.ts";

/** `pnpm soak data`: five data nodes and ten clients under faults of the network and of the processes at once. */
export const storm: SoakStory = {
  dataNodes: 5,
  // Five voters, or three voters and two spares.
  founders: (seed) => (seed % 3 === 2 ? 3 : 5),
  clients: [
    [
      ["registers", "transfers", "lock", "watch"],
      ["registers", "counter", "cache", "schedule"],
    ],
    [
      ["registers", "transfers", "seats", "elect"],
      ["registers", "counter", "worker"],
    ],
    [
      ["registers", "transfers", "lock", "replica"],
      ["registers", "counter", "cache", "schedule"],
    ],
    [
      ["registers", "transfers", "seats", "elect"],
      ["registers", "counter", "watch", "worker"],
    ],
    [
      ["registers", "lock", "cache", "replica"],
      ["registers", "counter", "seats", "elect"],
    ],
  ],
  play: (scene) => new Storm(scene).play(),
};

/** Faults by their names. Each ends itself, and says whom it has hit. */
type Faults = Readonly<Record<string, () => Promise<readonly Host[]>>>;

class Storm {
  readonly #scene: Scene;
  #isOver = false;
  /** Set while an operator waits for healthy data nodes, which partitions would keep from happening. */
  #isOperating = false;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async play(): Promise<void> {
    const { cluster } = this.#scene;
    const some = (hosts: readonly Host[], count: number) => sample(cluster.random, hosts, count);
    const ofNetwork = this.#repeat({
      partition: () => this.#partition(some(cluster.hosts, cluster.pick([2, 3, 4, 5]))),
      "isolate-leader": () => this.#partition([cluster.leader, ...some(cluster.clients, 2)]),
      "isolate-clients": () => this.#partition(some(cluster.clients, 1)),
    });
    const ofProcesses = this.#repeat({
      pause: () => this.#pause(some(cluster.dataNodes, 2)),
      "pause-leader": () => this.#pause([cluster.leader]),
      "pause-clients": () => this.#pause(some(cluster.clients, 2)),
      kill: () => this.#kill(some(cluster.dataNodes, 2)),
      "kill-leader": () => this.#kill([cluster.leader]),
      "kill-clients": () => this.#kill(some(cluster.clients, 1)),
      "kill-all": () => this.#kill(cluster.dataNodes),
      deploy: () => this.#deploy(),
      wipe: () => this.#wipe(cluster.pick([cluster.leader, cluster.pick(cluster.dataNodes)])),
    });
    try {
      await Promise.all([ofNetwork, ofProcesses]);
    } finally {
      this.#isOver = true;
      await Promise.allSettled([ofNetwork, ofProcesses]);
    }
  }

  /** Injects one fault after the other. Each has its turn before any comes again, so that short runs miss few. */
  async #repeat(faults: Faults): Promise<void> {
    const { cluster, endsAt, note } = this.#scene;
    const all = Object.entries(faults);
    for (;;) {
      for (const [name, inject] of sample(cluster.random, all, all.length)) {
        await sleep(4_000 * cluster.random.next());
        if (this.#isOver || cluster.now > endsAt) return;
        const beganAt = cluster.now;
        const hit = (await inject()).map((host) => host.name).join(", ");
        note(name, `${hit}, for ${Math.round(cluster.now - beganAt)} ms`);
      }
    }
  }

  async #partition(apart: readonly Host[]): Promise<readonly Host[]> {
    const { cluster } = this.#scene;
    await cluster.expect("the operator has finished", () => !this.#isOperating);
    cluster.partition(apart);
    const from = cluster.now + 2_000; // the order takes a moment to reach a busy process
    await sleep(this.#durationMs());
    if (apart.every(({ part }) => part.kind === "clients")) expectCutOff(cluster, apart, from);
    cluster.partition([]);
    await sleep(this.#durationMs()); // the faults of the processes also get a whole network
    return apart;
  }

  async #pause(hosts: readonly Host[]): Promise<readonly Host[]> {
    await Promise.all(hosts.map((host) => host.pause(this.#durationMs())));
    return hosts;
  }

  async #kill(hosts: readonly Host[]): Promise<readonly Host[]> {
    await Promise.all(hosts.map((host) => host.stop("kill")));
    await sleep(this.#durationMs() / 4);
    await Promise.all(hosts.map((host) => host.start()));
    return hosts;
  }

  /** Restarts the data nodes one at a time as the operator's guide says, and one process of clients. */
  async #deploy(): Promise<readonly Host[]> {
    const { cluster } = this.#scene;
    const hosts = [...cluster.dataNodes, cluster.pick(cluster.clients)];
    for (const host of hosts) {
      await this.#settle();
      await host.stop("close");
      await host.start();
    }
    return hosts;
  }

  /** Loses one disk. The data is promised to survive that only while the others are healthy. */
  async #wipe(host: Host): Promise<readonly Host[]> {
    await this.#settle();
    await host.stop("kill");
    await rm(host.dir, { recursive: true });
    await host.start();
    await this.#settle();
    return [host];
  }

  async #settle(): Promise<void> {
    this.#isOperating = true;
    try {
      await this.#scene.cluster.settle();
    } finally {
      this.#isOperating = false;
    }
  }

  /** A random time, which is often longer than a lease, and sometimes longer than a request waits. */
  #durationMs(): number {
    return 500 + 12_000 * this.#scene.cluster.random.next() ** 2;
  }
}

/** Throws if clients that reach no data node have had an answer. Partitions that cut nothing would pass every check. */
function expectCutOff(cluster: Cluster, hosts: readonly Host[], from: number): void {
  const numbers = hosts.flatMap(({ clientNumbers }) => clientNumbers);
  cluster.readJournal();
  for (const { process, name, calledAt, outcome } of cluster.journal.operations.values()) {
    if (numbers.includes(process) && calledAt > from && outcome === "ok")
      throw new Error(`client ${process} was cut off, but its ${name} at ${calledAt} ms succeeded`);
  }
}
