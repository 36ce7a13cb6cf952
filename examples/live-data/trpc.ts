import { initTRPC, tracked } from "@trpc/server";
import type { Node } from "mosaik";
import { z } from "zod";
import { AnswerId } from "./definitions.ts";
import { Position, readAnswer } from "./read-answer.ts";

const t = initTRPC.context<{ node: Node }>().create();

// tRPC supplies the signal. After a lost connection, its client sends the last `tracked` position as `lastEventId`.
// It gives up after a proxy's 502, so put this before its `httpSubscriptionLink`:
// `retryLink({ retry: ({ error }) => !error.data, retryDelayMs: () => 1_000 })`
export const router = t.router({
  answer: t.procedure
    .input(z.object({ id: AnswerId, lastEventId: Position.default("0-0") }))
    .subscription(async function* ({ ctx, input, signal }) {
      let position = input.lastEventId;
      for await (const event of readAnswer(ctx.node, input.id, { after: position, signal })) {
        if (event.kind !== "end") position = event.position;
        yield tracked(position, event);
      }
    }),
});
