import { defineProtocol, type TransportFactory } from "@mosaik/transport";
import { PunchProtocol } from "../../../../transport/src/connections/hole-punching.ts";
import { ReachProtocol } from "../../../../transport/src/connections/reach-protocol.ts";
import { Reachability } from "../../../../transport/src/connections/reachability.ts";
import { TunnelProtocol, TunnelServer } from "../../../../transport/src/connections/tunnels.ts";
import { isAnswered, openRaw } from "../links.ts";
import type { Scene, SceneNode } from "../scene.ts";
import type { Row } from "../table.ts";

/** Starts a node that also serves the protocols for NATs, which the memory network does not need. */
function startHost(scene: Scene): Promise<SceneNode> {
  const relays = { isAutomatic: false, offer: async () => false, onExhausted() {}, use() {} };
  const transport: TransportFactory = async (context) => {
    const memory = await scene.network.transport()(context);
    memory.watchReachability = async (ports) => {
      new TunnelServer({
        ...ports,
        carriesFor: "members",
        maxBytesPerHour: 1e9,
        accept(link) {
          link.send({ kind: "credit", count: 1 });
          return { message() {}, closed() {} };
        },
      });
      return new Reachability({
        ...ports,
        relays,
        transport: memory,
        dialSimultaneously: async () => undefined,
      });
    };
    return memory;
  };
  return scene.start({ transport });
}

/** The channels to which links migrate carry no messages of their own, so any schema serves to open one. */
const MoveProtocol = defineProtocol("move", { version: 1, message: PunchProtocol.message });

export const rows: readonly Row[] = [
  {
    way: "stays connected",
    protocols: ["control"],
    needs: "admission",
    async setUp(scene) {
      const host = await scene.start();
      return (visitor) => async () => {
        if (!host.connections.value.has(visitor.peer))
          await visitor.raw.connect(host.addresses[0] ?? "");
        return host.connections.value.has(visitor.peer);
      };
    },
  },
  {
    way: "asks to be dialled back",
    protocols: ["reach"],
    needs: "admission",
    async setUp(scene) {
      const host = await startHost(scene);
      const request = { kind: "dial", addresses: [], listeners: [], wantsRelay: true } as const;
      return (visitor) => () => isAnswered(scene, openRaw(visitor, ReachProtocol, host), request);
    },
  },
  {
    way: "begins hole punching",
    protocols: ["punch"],
    needs: "admission",
    async setUp(scene) {
      const host = await startHost(scene);
      const request = { kind: "addresses", addresses: [] } as const;
      return (visitor) => () => isAnswered(scene, openRaw(visitor, PunchProtocol, host), request);
    },
  },
  {
    way: "opens a tunnel",
    protocols: ["tunnel"],
    needs: "admission",
    async setUp(scene) {
      const host = await startHost(scene);
      const request = { kind: "connect", to: host.peer } as const;
      return (visitor) => () => isAnswered(scene, openRaw(visitor, TunnelProtocol, host), request);
    },
  },
  {
    way: "opens a channel for a link to migrate to",
    protocols: ["move"],
    needs: "admission",
    async setUp(scene) {
      const host = await scene.start();
      return (visitor) => async () => {
        const { link } = await openRaw(visitor, MoveProtocol, host);
        return !(await scene.comesTrue(() => link.closed, 200));
      };
    },
  },
];
