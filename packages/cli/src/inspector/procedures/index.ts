import type * as v from "valibot";
import type { Procedure } from "../procedure.ts";
import { collectionProcedures } from "./collections.ts";
import { coordinationProcedures } from "./coordination.ts";
import { featureProcedures } from "./features.ts";
import { jobProcedures } from "./jobs.ts";
import { logProcedures } from "./logs.ts";
import { nodeProcedures } from "./nodes.ts";
import { queueProcedures } from "./queues.ts";

/** Everything that the page can ask its server to do, by name. Each subject has a file in this folder. */
export const procedures = {
  ...collectionProcedures,
  ...coordinationProcedures,
  ...featureProcedures,
  ...logProcedures,
  ...queueProcedures,
  ...jobProcedures,
  ...nodeProcedures,
} satisfies Record<string, Procedure>;

type Procedures = typeof procedures;

type NameOf<Kind> = {
  [Name in keyof Procedures]: Procedures[Name]["kind"] extends Kind ? Name : never;
}[keyof Procedures];

/** The name of a procedure that only reads. */
export type ReadName = NameOf<"read">;
/** The name of a procedure that changes something. */
export type ChangeName = NameOf<"change">;
/** What the page passes to a procedure. */
export type InputOf<Name extends keyof Procedures> = v.InferInput<Procedures[Name]["input"]>;
/** What a procedure returns. */
export type OutputOf<Name extends keyof Procedures> = Awaited<ReturnType<Procedures[Name]["run"]>>;
