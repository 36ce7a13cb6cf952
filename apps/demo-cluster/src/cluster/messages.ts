import { z } from "zod";

/** The environment variable that holds the group's key. */
export const keyVariable = "MOSAIK_DEMO_GROUP_KEY";

/** A message from the supervisor to a process that it started. */
export const Command = z.object({
  kind: z.enum([
    /** Cut the node off from the network. */
    "partition",
    /** Undo that. */
    "heal",
    /** Stand still for as long as the file that `--pause-file` names exists. */
    "pause",
    /** Say goodbye and end. */
    "leave",
  ]),
});
/** See {@link Command}. */
export type Command = z.infer<typeof Command>;

/** A message from a process to its supervisor. */
export const Notice = z.discriminatedUnion("kind", [
  /** Its node is up: it can be dialled at the address. */
  z.object({
    kind: z.literal("listening"),
    peer: z.string().length(64),
    address: z.string(),
  }),
  z.object({ kind: z.literal("failed"), reason: z.string() }),
]);
/** See {@link Notice}. */
export type Notice = z.infer<typeof Notice>;
