// notes.mts — npm install mosaik yjs
import { createInterface } from "node:readline";
import { createNode, defineStream, rawCodec } from "mosaik";
import { applyUpdate, Doc, encodeStateAsUpdate } from "yjs";

const Edits = defineStream("edits", { codec: rawCodec });
const node = await createNode({ network: "notes", tags: ["editor"], seeds: process.argv.slice(2) });

const notes = new Doc();
const lines = notes.getArray<string>("lines");
// A node that joins late, or was disconnected, first gets the whole document.
const edits = node.streams.produce(Edits, { initialState: () => [encodeStateAsUpdate(notes)] });
notes.on("update", (edit: Uint8Array, origin: unknown) => {
  if (origin === node)
    console.log(`${lines.length} lines, the last one: ${lines.get(lines.length - 1)}`);
  // The edits of others are passed on too, because their writer may leave before everyone has them.
  if (!node.closing.aborted) void edits.send(edit);
});

console.log(`others join with: node notes.mts ${node.invite()}`);
createInterface({ input: process.stdin })
  .on("line", (line) => lines.push([line]))
  .on("close", () => node.close());
const received = node.streams.consume(Edits, { start: "initial-state", merge: true, own: false });
for await (const edit of received) applyUpdate(notes, edit, node);
