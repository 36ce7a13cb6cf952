// A member of the group "seats" in a process of its own, so that a test can kill it. Its argument is JSON.

import { createNode, defineMachine, parseGroupKey } from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import { z } from "zod";

const Seats = defineMachine("seats", {
  commands: { book: z.number() },
  initial: () => ({ booked: 0 }),
  apply: { book: (state, seats) => (state.booked += seats) },
  query: { booked: (state) => state.booked },
});

const { options, key, founders } = JSON.parse(process.argv[2] ?? "");
const node = await createNode(options);
const group = await node.groups.join(Seats, {
  key: parseGroupKey(key),
  founders,
  storage: memoryStorage(),
});
await group.when.online();
process.stdout.write("online\n");
