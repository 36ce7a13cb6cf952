// A checkpoint of a view stores a few events as the view has read them. Only they show that a view which keeps whole events
// is unchanged after its log has gained a field. Without them, that view would fold its log again.
import assert from "node:assert/strict";
import { defineEventLog, defineView, type Node } from "mosaik";
import { z } from "zod";
import { range } from "../samples.ts";
import { type Part, type Place, type Subject, until } from "../subject.ts";

const Visit = z.object({ page: z.string(), at: z.date() });
type Visit = z.infer<typeof Visit>;
const VisitWithLanguage = Visit.extend({ language: z.string().default("en") });

const visitCount = 40;
const visit = (n: number): Visit => ({ page: n % 2 ? "/shop" : "/help", at: new Date(n) });
const defineVisits = (part: Part, schema: z.ZodType<Visit>) =>
  defineEventLog(`${part}.visits`, { schema });

/** Starts a view of each page's last visit, and lets it catch up. `reduced` counts the calls of `reduce`, also those for samples. */
async function fold(node: Node, part: Part, schema: z.ZodType<Visit>) {
  let reduced = 0;
  const LastVisits = defineView(`${part}-last-visits`, {
    from: defineVisits(part, schema),
    version: 1,
    key: ({ page }) => page,
    initial: () => visit(0),
    reduce: (_, event) => {
      reduced++;
      return event;
    },
  });
  const view = node.views.fold(LastVisits);
  await view.when.reaches(visitCount - 1);
  return { view, reduced };
}

async function check({ client, part }: Place): Promise<void> {
  const { view, reduced } = await fold(client, part, VisitWithLanguage);
  const lastVisits = [view.get("/help"), view.get("/shop")];
  await view.close();
  assert.ok(reduced > 0, "the checkpoint was loaded without its samples");
  // A view that has folded the log again has visits with a language.
  assert.deepEqual(lastVisits, [visit(visitCount - 2), visit(visitCount - 1)]);
}

export const sampledEvents: Subject<null> = {
  async write(place) {
    const { client, dataNodes, part } = place;
    const log = await client.open(defineVisits(part, Visit));
    await log.appendMany(range(0, visitCount).map((n) => ({ value: visit(n) })));
    const { view } = await fold(client, part, Visit);
    await until("a checkpoint with samples", async () => {
      const other = await fold(dataNodes[0], part, Visit);
      await other.view.close();
      return other.reduced < visitCount;
    });
    await view.close();
    await check(place);
    return null;
  },

  check,
};
