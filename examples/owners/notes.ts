// Documents that many servers edit without an owner: see docs/guides/owners.md.
import { randomUUID } from "node:crypto";
import { defineMap, type Node } from "mosaik";
import { applyUpdate, type Doc } from "yjs";
import { z } from "zod";

/** The key of an edit is its room and a random id. */
const Edits = defineMap("edits", {
  key: z.tuple([z.string(), z.string()]),
  schema: z.instanceof(Uint8Array<ArrayBufferLike>),
});

export async function saveEdit(node: Node, room: string, edit: Uint8Array): Promise<void> {
  const edits = await node.open(Edits);
  await edits.set([room, randomUUID()], edit);
}

export async function followEdits(node: Node, room: string, doc: Doc, signal: AbortSignal) {
  const edits = await node.open(Edits);
  for await (const event of edits.watch({ prefix: [room], after: 0, signal })) {
    if (event.kind === "resync") {
      for (const [, edit] of event.view) applyUpdate(doc, edit, node);
    } else {
      for (const change of event.changes) {
        if (change.kind === "set") applyUpdate(doc, change.value, node);
      }
    }
  }
}
