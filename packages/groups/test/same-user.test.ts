import { discovery } from "@mosaik/discovery";
import { diagnostics } from "@mosaik/transport";
import { expect, test } from "vitest";
import { defineCustomMachine, groups } from "../src/index.ts";
import { RecoverAction } from "../src/internal.ts";
import { counterRules, inCluster, testKey } from "./cluster.ts";

const readKey = "acf34345b4d512bec12999285075b726";
const localKey = async () => "a3a8f0175cb94d26078f3ad1c5e96b42";

// A group with a leader cannot be recovered, but only a client that has the right learns that.
test.each([
  ["may recover a group of the application", "counter", "has a leader"],
  ["may not recover a key space", "mosaik/keyspace", 'needs the grant "operate:node"'],
  ["may not recover a named key space", "mosaik/keyspace/orders", 'needs the grant "operate:node"'],
])("the same user %s in memory", (_, name, answer) =>
  inCluster(async (cluster) => {
    // Without the read key, the node would have no protection, and its user could recover a key space anyway.
    const services = () => ({
      discovery: discovery(),
      groups: groups(),
      diagnostics: diagnostics({ readKey, localKey }),
    });
    const [node, tool] = [await cluster.start(services()), await cluster.start(services())];
    const machine = defineCustomMachine(name, counterRules);
    const group = await node.groups.join(machine, {
      key: testKey(),
      storage: "memory",
      founders: 1,
    });
    await group.when.online();
    await tool.discovery.when.discovered({ atLeast: 1 });
    const client = await tool.diagnostics.inspect(node.peer);
    await expect(client.act(RecoverAction, { group: group.id })).rejects.toThrow(answer);
  }),
);
