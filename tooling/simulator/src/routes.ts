import { abortable } from "@mosaik/primitives/internal";
import type { Transport, TransportFactory } from "@mosaik/transport";
import type { Machine } from "./machine.ts";
import type { Simulation } from "./simulation.ts";

/** The DNS name of the data nodes. It has the form of an address, because the memory transport checks its seeds. */
export const seedName = "/memory/1000000";
/** A load balancer without health checks, which passes the dials of each client to the data nodes in turn. */
export const balancerAddress = "/memory/1000001";

/** What stands between a dial and a machine: DNS, a load balancer, a firewall, and addresses that change. */
export class Routes {
  /** Every dial that a running process has had to handle, unless the seeds are fixed addresses. */
  readonly dials: { readonly by: Machine; readonly address: string; readonly at: number }[] = [];
  readonly #sim: Simulation;
  readonly #moved = new Map<Machine, string>();
  /** The former addresses that DNS and the load balancer still have. */
  readonly #outdated = new Map<Machine, string>();
  #nextAddress = 2_000_000;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  addressOf(machine: Machine): string {
    return this.#moved.get(machine) ?? `/memory/${machine.number + 1}`;
  }

  isBehindBalancer(machine: Machine): boolean {
    return this.#sim.conditions.seeds === "balancer" && !machine.isDataNode;
  }

  /** Gives the next process of a machine a new address, which is published when the result is disposed of. */
  move(machine: Machine): Disposable {
    this.#outdated.set(machine, machine.address);
    this.#moved.set(machine, `/memory/${this.#nextAddress++}`);
    return { [Symbol.dispose]: () => void this.#outdated.delete(machine) };
  }

  transportOf(machine: Machine): TransportFactory {
    const sim = this.#sim;
    const create = sim.network.transport({
      address: machine.address,
      listen: machine.isListening ? undefined : [],
    });
    if (sim.conditions.seeds === "addresses") return create;
    const published = () => sim.dataNodes.map((one) => this.#outdated.get(one) ?? one.address);
    let turn = machine.number;
    const route = (address: string): string | undefined => {
      if (address === balancerAddress) return published()[turn++ % sim.dataNodes.length];
      return this.isBehindBalancer(machine) ? undefined : address;
    };
    return async (context) => {
      const transport = await create(context);
      const dial = transport.dial.bind(transport);
      return Object.assign(transport, {
        names: { isName: (address) => address === seedName, resolve: async () => published() },
        dial: (target, options) => {
          const [address = ""] = target.addresses;
          const routed = route(address);
          const there = sim.machines.find((one) => one.address === routed);
          // Neither a firewall nor an abandoned address refuses a dial.
          if (there === undefined) return abortable(new Promise<never>(() => {}), options.signal);
          if (there.process !== undefined) this.dials.push({ by: machine, address, at: sim.now });
          return dial({ ...target, addresses: [there.address] }, options);
        },
      } satisfies Partial<Transport>);
    };
  }
}
