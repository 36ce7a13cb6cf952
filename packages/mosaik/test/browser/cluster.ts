import { createGroupKey, createNode, formatGroupKey, lanTimings, type Node, pattern } from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import {
  Double,
  DoubleAtCaller,
  Notes,
  resign,
  Seen,
  Sum,
  Talk,
  Ticks,
  Words,
} from "./definitions.ts";

// Three nodes of a network in a process of their own: one counts, all agree on a sum. They write a
// line once they do: an invite and the key of the group. All three are data nodes. What the page says is
// echoed as the sum; they tell what they see.
const key = createGroupKey();
const nodes: Node[] = [];
for (const tag of ["one", "two", "three"]) {
  const node = await createNode({
    network: "browser",
    tags: [tag],
    listen: ["ws://127.0.0.1:0"],
    data: "memory",
    founders: 3,
    seeds: nodes.slice(0, 1).map((first) => first.invite()),
  });
  nodes.push(node);
}
const [first] = nodes;
if (first === undefined) throw new Error("three were made");
const members = await Promise.all(
  nodes.map(({ groups }) =>
    groups.join(Sum, {
      key,
      storage: memoryStorage(),
      founders: 3,
      timings: lanTimings,
    }),
  ),
);
await Promise.all(members.map((member) => member.when.online()));
await members[0]?.execute("add", 1);

const ticks = first.streams.produce(Ticks);
let n = 0;
setInterval(() => void ticks.trySend({ n: n++ }), 10);

const seen = first.streams.produce(Seen);
const tell = (what: string): void => void seen.trySend({ what });
for (const [at, member] of members.entries()) {
  let role = member.status.value.role;
  member.status.subscribe((status) => {
    const isNew = status.role === "leader" && role !== "leader";
    role = status.role;
    if (isNew) tell(`leader ${nodes[at]?.peer}`);
  });
}

first.functions.serve(Double, (number) => number * 2);
first.functions.serve(DoubleAtCaller, (number, { caller, call }) =>
  call(Double, number, { peers: ({ peer }) => peer === caller.peer }),
);

await first.topics.subscribe(Talk, pattern`question.*`, {
  onMessage: ({ subject, value }) =>
    first.topics.publish(Talk, subject.replace("question", "answer"), value.toUpperCase()),
});

const notes = await first.open(Notes);
// It answers each question of a page under a lock, which the page may hold.
void (async () => {
  const copy = await notes.replica();
  for await (const _ of copy.changes()) {
    const question = copy.get("question");
    if (question === undefined || copy.has("answer")) continue;
    await using _lock = await first.lock("notes");
    await notes.setIfAbsent("answer", `${question} ${await notes.get("addendum")}`);
  }
})();

void (async () => {
  for await (const { text } of first.streams.consume(Words)) {
    if (text === resign) {
      await members.find(({ status }) => status.value.role === "leader")?.close();
      continue;
    }
    await members.find(({ status }) => status.value.online)?.execute("add", text.length);
  }
})();

const found = {
  invite: first.invite(),
  key: formatGroupKey(key),
  peers: nodes.map((node) => node.peer),
};
process.stdout.write(`${JSON.stringify(found)}\n`);
process.stdin.resume(); // ends when the parent process closes it
process.stdin.on("end", () => process.exit());
