// biome-ignore-all lint/correctness/useHookAtTopLevel: useServer is not a React hook
import type { Server } from "node:http";
import { buildSchema } from "graphql";
import { useServer } from "graphql-ws/use/ws";
import type { Node } from "mosaik";
import { WebSocketServer } from "ws";
import { AnswerId } from "./definitions.ts";
import { readAnswer } from "./read-answer.ts";

const schema = buildSchema(`
  type AnswerEvent { kind: String!, text: String, outcome: String }
  type Subscription { answer(id: ID!): AnswerEvent! }
  type Query { ok: Boolean }
`);

export function serveGraphql(node: Node, server: Server) {
  function answer({ id }: { id: string }) {
    const left = new AbortController();
    const events = readAnswer(node, AnswerId.parse(id), { signal: left.signal });
    return {
      [Symbol.asyncIterator]: () => ({
        next: () => events.next().then(({ done, value }) => ({ done, value: { answer: value } })),
        return() {
          left.abort();
          return events.return();
        },
      }),
    };
  }
  useServer({ schema, roots: { subscription: { answer } } }, new WebSocketServer({ server }));
}
