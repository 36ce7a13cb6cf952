import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { createNode, silentLogger } from "mosaik";
import { openTexts } from "../../data/network.ts";
import { Child } from "../../processes/child.ts";
import type { Cluster, DataNodeCalls, Site } from "../calls.ts";
import { hosts } from "../hosts.ts";

/** Starts three data nodes, and a client with default options. */
export async function startOurs({ folder, program }: Site): Promise<Cluster> {
  const seeds = hosts.map(({ address }) => `${address}:4180`);
  const access = { network: "bench", secret: randomBytes(32).toString("hex"), seeds };
  const children = await Promise.all(
    hosts.map(async ({ name, address }) => {
      const child = new Child<DataNodeCalls>({
        program: new URL(program),
        side: "ours",
        role: name,
        launcher: ["ip", "netns", "exec", name],
      });
      await child.call("open", { ...access, listen: [`${address}:4180`], dir: join(folder, name) });
      return child;
    }),
  );
  const client = await createNode({ ...access, log: silentLogger });
  const map = await openTexts(client);
  return {
    servers: children.map((child) => ({ pid: child.pid, role: () => child.call("role", null) })),
    write: (number) => map.set(`k${number}`, "value"),
    async [Symbol.asyncDispose]() {
      await client.close({ timeoutMs: 100 });
      await Promise.all(children.map((child) => child.kill()));
    },
  };
}
