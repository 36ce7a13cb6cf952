// prices.mts — npm install mosaik zod
import { createNode, defineFunction } from "mosaik";
import { z } from "zod";

const Quote = defineFunction("pricing.quote", {
  input: z.object({ sku: z.string() }),
  output: z.object({ cents: z.number() }),
  errors: { UnknownSku: z.object({ sku: z.string() }) },
});
const [sku, ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "shop", seeds });

if (sku === undefined) {
  const prices = new Map([["nail", 3]]);
  // With a database behind it, allow as many calls as its pool completes in two seconds.
  node.functions.serve(
    Quote,
    (wanted) => {
      const cents = prices.get(wanted.sku);
      if (cents === undefined) throw Quote.error("UnknownSku", wanted);
      return { cents };
    },
    { maxConcurrent: 100 },
  );
  console.log(`now run: node prices.mts nail ${node.invite()}`);
} else {
  try {
    const { cents } = await node.functions.call(Quote, { sku });
    console.log(`a ${sku} costs ${cents} cents`);
  } catch (error) {
    if (!Quote.isError(error, "UnknownSku")) throw error;
    console.log(`there is no ${error.data.sku}`);
  }
  await node.close();
}
