import type { Logger } from "@mosaik/primitives";
import type { VirtualClock } from "@mosaik/testing";
import type { ServiceFactories } from "@mosaik/transport";
import type { GateWiring } from "@mosaik/transport/internal";
import type { MemoryNetwork } from "@mosaik/transport/memory";
import { type AllOptions, type Node, startNode } from "../node.ts";
import type { Life } from "./driver.ts";

/** Options of a {@link NodeProcess}. */
export interface NodeProcessInit {
  readonly name: string;
  readonly network: MemoryNetwork;
  /** The clock that `options` gives to the node. */
  readonly clock: VirtualClock;
  readonly log: Logger;
  readonly options: Omit<AllOptions, "log">;
  /** Replaces those of the node's services that need a simulated disk or another clock. */
  readonly adapt: (services: ServiceFactories) => ServiceFactories;
  readonly gateWiring?: GateWiring;
}

/** One run of a node in a simulated network, which can be paused and killed like a real process. */
export class NodeProcess implements Life {
  readonly name: string;
  readonly node: Node;
  readonly clock: VirtualClock;
  readonly #network: MemoryNetwork;
  #state: Life["state"] = "running";

  static async start(init: NodeProcessInit): Promise<NodeProcess> {
    let started: NodeProcess | undefined;
    const log = whileTrue(init.log, () => started?.state !== "crashed");
    const node = await startNode(
      { ...init.options, log },
      { simulate: init.adapt, gateWiring: init.gateWiring },
    );
    // It has the standard services, as every node of `createNode` has.
    started = new NodeProcess(init, node as Node);
    return started;
  }

  private constructor({ name, network, clock }: NodeProcessInit, node: Node) {
    this.name = name;
    this.node = node;
    this.clock = clock;
    this.#network = network;
  }

  get state(): Life["state"] {
    return this.#state;
  }

  crash(): void {
    this.#state = "crashed";
    this.#network.kill(this.node.peer);
    this.clock.pause();
  }

  pause(): void {
    this.#state = "paused";
    this.clock.pause();
    this.#network.freeze(this.node.peer);
  }

  resume(): void {
    this.#state = "running";
    this.#network.thaw(this.node.peer);
    this.clock.resume();
  }
}

/** A log that is silent unless a condition holds. */
export function whileTrue(log: Logger, isOn: () => boolean): Logger {
  return {
    error: (...line) => void (isOn() && log.error(...line)),
    warn: (...line) => void (isOn() && log.warn(...line)),
    info: (...line) => void (isOn() && log.info(...line)),
    debug: (...line) => void (isOn() && log.debug(...line)),
    child: (name) => whileTrue(log.child(name), isOn),
  };
}
