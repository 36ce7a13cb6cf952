// Save as worker.mts
import { createNode, optionsFromEnv } from "mosaik";
import { Mails } from "./lib/definitions.ts";

const node = await createNode({ ...optionsFromEnv({ network: "shop" }), closeOnSignals: true });
const mails = await node.open(Mails);
mails.work(({ to }) => console.log(`sent a welcome mail to ${to}`));
