import type { Codec } from "@mosaik/primitives";
import type { MachineDefinition, MachineVersion, RawDefinition } from "./machine-definition.ts";
import { VersionedMachine, withVersionCommands } from "./machine-versions.ts";
import { signatureOf } from "./signature.ts";

/** A machine whose commands have no names, and are sent with `propose`. Its only query is `state`. */
export interface RawMachine<Command, Result, Query, Answer> extends MachineDefinition {
  readonly apply: Record<never, never>;
  readonly query: { readonly state: (state: Answer) => Answer };
  readonly "~raw": RawDefinition<Command, Result, Query, Answer>;
}

interface RawMachineOptions<Command, Result, Query, Answer>
  extends Pick<
    RawDefinition<Command, Result, Query, Answer>,
    "create" | "open" | "authorOf" | "explainChangedResults" | "isBuiltIn" | "latestLevel"
  > {
  readonly commandCodec: Codec<Command>;
  readonly resultCodec: Codec<Result>;
}

/** Defines a machine that has one version and tells its commands apart by itself, as the key space does. */
export function defineRawMachine<Command, Result, Query, Answer>(
  name: string,
  options: RawMachineOptions<Command, Result, Query, Answer>,
): RawMachine<Command, Result, Query, Answer> {
  const { commandCodec, resultCodec, create, ...others } = options;
  const only: MachineVersion = {
    version: 1,
    names: { command: [], query: ["state"] },
    outline: undefined,
    isPlain: false,
    encode: (command: Command) => commandCodec.encode(command),
    create,
    migrate: create,
  };
  const raw: RawDefinition<Command, Result, Query, Answer> = {
    ...others,
    name,
    signature: signatureOf(only.version, commandCodec.id, resultCodec.id),
    command: { codec: withVersionCommands(commandCodec) },
    result: { codec: resultCodec },
    versions: [only],
    create: () => new VersionedMachine([only]),
  };
  const query = { state: (state: Answer) => state };
  return { name, commands: {}, apply: {}, query, previous: undefined, "~raw": raw };
}
