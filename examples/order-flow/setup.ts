// Writes the settings, keys and tickets of a local cluster into the new folder `cluster`.
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { createGroupKey, createNode, formatGroupKey } from "mosaik";
import { issueTicket } from "mosaik/tickets";

const nodes = [
  { name: "builder-1", tags: ["builder"], address: "127.0.0.1:4191" },
  { name: "builder-2", tags: ["builder"], address: "127.0.0.1:4192" },
  { name: "builder-3", tags: ["builder"], address: "127.0.0.1:4193" },
  { name: "simulator-1", tags: ["simulator"] },
  { name: "simulator-2", tags: ["simulator"] },
  { name: "source-1", tags: ["source"] },
  { name: "source-2", tags: ["source"] },
  { name: "explorer", tags: ["explorer"] },
];
const network = "order-flow";
const secret = randomBytes(32).toString("hex");
const groupKey = formatGroupKey(createGroupKey());
const issuerKey = randomBytes(32);

function save(name: string, text: string): string {
  writeFileSync(`cluster/${name}`, text);
  return `cluster/${name}`;
}

mkdirSync("cluster", { mode: 0o700 }); // fails rather than replace the keys of a cluster
save("issuer.key", issuerKey.toString("hex"));
for (const { name, tags, address = "127.0.0.1:0" } of nodes) {
  const secretKey = randomBytes(32);
  const node = await createNode({ network, secretKey, listen: [], mdns: false });
  await node.close(); // only its peer id is needed
  const { ticket, issuer } = await issueTicket({
    secretKey: issuerKey,
    network,
    peer: node.peer,
    class: "private-flow",
    lifetimeMs: 30 * 86_400_000,
  });
  const lines = [
    `MOSAIK_NETWORK=${network}`,
    `MOSAIK_SECRET=${secret}`,
    `MOSAIK_SEED=${nodes.flatMap((seed) => seed.address ?? [])}`,
    `MOSAIK_LISTEN=${address}`,
    `MOSAIK_TAG=${tags},name=${name}`,
    `MOSAIK_KEY_FILE=${save(`${name}.key`, secretKey.toString("hex"))}`,
    `FLOW_ISSUER=${issuer}`,
  ];
  if (!tags.includes("explorer"))
    lines.push(`MOSAIK_TICKET_FILE=${save(`${name}.ticket`, ticket)}`);
  // A folder also makes the builders the data nodes, which store the event log.
  if (tags.includes("builder"))
    lines.push(`MOSAIK_DIR=cluster/${name}`, "MOSAIK_FOUNDERS=3", `FLOW_GROUP_KEY=${groupKey}`);
  console.log(`wrote ${save(`${name}.env`, `${lines.join("\n")}\n`)}`);
}
