import { defineProblem, type ServiceContext } from "@mosaik/transport";
import { LossWatch } from "./loss-watch.ts";

/** What a node reads. */
type MismatchFacts = { readonly kind: string; readonly name: string };

export const SchemaMismatch = defineProblem<MismatchFacts>("schema.mismatch", {
  severity: "warning",
  title: ({ name }, node) => `${node} cannot read what it receives from ${name}`,
  remedy: "read the error in the log of the node, and use compatible schemas on all nodes",
  // The reader has logged a warning with the sender and the error, which may hold application data.
  logLevel: "debug",
});

/** Reports that a consumer of a stream, or a subscriber of a topic, skips values that it cannot read. */
export class MismatchWatch extends LossWatch {
  constructor(context: ServiceContext, facts: MismatchFacts) {
    const message = `data loss: values of the ${facts.kind} ${facts.name} do not fit this node's schema or codec, and are skipped`;
    super(context, SchemaMismatch, facts, message);
  }
}
