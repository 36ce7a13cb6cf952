// What an application sees in its editor. This file is compiled against the built packages, and is never run.
import {
  createNode,
  defineEventLog,
  defineMap,
  defineStream,
  type Group,
  type Lease,
  type Node,
  type SharedMap,
} from "mosaik";
import type { Service, ServiceFactory, StandardServices } from "mosaik/advanced";
import type { Zones } from "mosaik/zones";
import { z } from "zod";

/** Those of some names that any member of a union has. */
type Visible<Type, Names> = Type extends object ? keyof Type & Names : never;
declare function none<_Names extends never>(): void;

none<Visible<Node[keyof StandardServices] | Zones, "ready" | "close">>();
none<Visible<Node[Exclude<keyof StandardServices, "discovery">], "refusal">>();
none<Visible<Node["discovery"], "isJoining" | "whyAlone" | "searched" | "isAsking">>();
none<Visible<Node["discovery"], "keepSeedsConnected" | "redialSeeds">>();
none<Visible<Node["groups"], "storage" | "unready">>();
none<Visible<Node["dataNode"], "unreadySpace" | "awaitsHolders">>();
none<Visible<Node["data"], "client">>();
none<Visible<Node["topics"], "context">>();
none<Visible<Group, "propose" | "readBarrier" | "overview">>();
none<Visible<Lease, "check" | "lose">>();

// A custom service shows what its own type has.
declare const door: ServiceFactory<Service & { knock(): void }, Pick<Node, "discovery">>;
const node = await createNode({ network: "shop", services: { door } });
node.door.knock();
await node.door.close();
console.log(node.door.ready?.value, node.discovery.refusal?.code);
await node.dataNode?.when.ready();

// A definition hides how it creates its handles, but still determines their types.
const Prices = defineMap("prices", { schema: z.number() });
none<Visible<typeof Prices, "createHandle" | "createTransactionHandle">>();
const prices = await node.open(Prices);
prices satisfies SharedMap<string, number>;
await node.transaction((tx) => tx.open(Prices).set("tea", 3));
// @ts-expect-error a price is a number
await node.transaction((tx) => tx.open(Prices).set("tea", "3"));
// @ts-expect-error a handle is not a definition
await node.open(prices);

const log = await node.open(defineEventLog("sales", { schema: z.number() }));
node.streams.record(defineStream<number>("sales"), log, { unknownFields: "drop" });
// @ts-expect-error a recorder must say what it does with unknown fields
node.streams.record(defineStream<number>("sales"), log, {});
// @ts-expect-error the log does not accept all items of the stream
node.streams.record(defineStream<number | string>("sales"), log, { unknownFields: "drop" });
