// seats.mts — npm install mosaik zod
import { createInterface } from "node:readline";
import { createNode, defineMachine, parseGroupKey } from "mosaik";
import { z } from "zod";

const Seats = defineMachine("seats", {
  initial: () => ({ owners: new Map<string, string>() }),
  commands: { book: z.object({ seat: z.string(), guest: z.string() }) },
  apply: {
    book({ owners }, { seat, guest }) {
      if (!owners.has(seat)) owners.set(seat, guest);
      return `${seat} belongs to ${owners.get(seat)}`;
    },
  },
});

const guest = process.argv[2] ?? "ann";
const tags = ["box-office", `name=${guest}`];
const dir = `./seats/${guest}`;
const node = await createNode({ network: "quickstart", tags, dir, data: false });
const key = parseGroupKey(`mosaik-key:${"0".repeat(32)}`); // in production, use a secret key
const seats = await node.groups.join(Seats, { key, founders: 3 });
void seats.lead(() => console.log(`${guest} is the leader`));

for await (const seat of createInterface(process.stdin)) {
  await seats.execute("book", { seat, guest }).then(console.log, console.error);
}
