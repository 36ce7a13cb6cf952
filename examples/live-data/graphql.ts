// biome-ignore-all lint/correctness/useHookAtTopLevel: useServer is not a React hook
import type { Server } from "node:http";
import { buildSchema } from "graphql";
import { useServer } from "graphql-ws/use/ws";
import { isMosaikError, type Node } from "mosaik";
import { type WebSocket, WebSocketServer } from "ws";
import { AnswerId } from "./definitions.ts";
import { readAnswer } from "./read-answer.ts";

const schema = buildSchema(`
  type AnswerEvent { kind: String!, text: String, outcome: String }
  type Subscription { answer(id: ID!): AnswerEvent! }
  type Query { ok: Boolean }
`);

/**
 * Create the client with `shouldRetry: () => true` and `retryAttempts: Infinity`. After a lost connection it repeats
 * the subscription, and gets the answer from its `start` again.
 */
export function serveGraphql(node: Node, server: Server) {
  function answer({ id }: { id: string }, { socket }: { socket: WebSocket }) {
    const left = new AbortController();
    const events = readAnswer(node, AnswerId.parse(id), { signal: left.signal });
    return {
      [Symbol.asyncIterator]: () => ({
        async next() {
          try {
            const { done, value } = await events.next();
            return { done, value: { answer: value } };
          } catch (error) {
            // The client gives up after an error, but comes back after a lost connection.
            if (isMosaikError(error) && error.retryable) socket.terminate();
            throw error;
          }
        },
        // graphql-ws calls this when the client leaves. A generator would notice that only at its next chunk, so we
        // abort a signal too.
        return() {
          left.abort();
          return events.return();
        },
      }),
    };
  }
  const roots = { subscription: { answer } };
  useServer({ schema, roots, context: ({ extra }) => extra }, new WebSocketServer({ server }));
}
