// The types of a handle's calls, which are inferred from the schemas and handlers of a machine.

import type { Infer, Schema } from "@mosaik/primitives";
import type { IsSame, TakenByAll } from "./common-input.ts";
import type { MachineDefinition } from "./machine-definition.ts";
import type { ApplyContext } from "./state-machine.ts";

/** The schemas of commands, by name. */
export type CommandSchemas = Readonly<Record<string, Schema>>;

/** A handler for each command that has a schema, and for any further commands. */
export type CommandHandlers<State, Schemas extends CommandSchemas> = {
  readonly [Name in keyof Schemas]: (
    state: State,
    input: Infer<Schemas[Name]>,
    context: ApplyContext,
  ) => unknown;
} & Readonly<Record<string, (state: State, input: never, context: ApplyContext) => unknown>>;

/**
 * Marks the state that a handler gets, in the types alone. A spread copies the key but drops `readonly`, which tells
 * `{ ...state }` both from the state itself and from a result that happens to have the same fields. The key is a
 * well-known symbol that no state has, so that the declarations of an application can spell it out.
 */
type Original = { readonly [Symbol.species]?: never };

/** The handlers of a machine whose state is plain data. */
export type PlainCommandHandlers<State, Schemas extends CommandSchemas> = CommandHandlers<
  State & Original,
  Schemas
>;

/** Refuses the handlers that return a copy of the state, as a reducer does, because that would store nothing. */
export type ChangesInPlace<State, Apply> = [Reducers<State, Apply>] extends [never]
  ? unknown
  : {
      readonly apply: Record<
        Reducers<State, Apply>,
        "change the state in place: a handler that returns { ...state } stores nothing"
      >;
    };

type Reducers<State, Apply> = {
  [Name in keyof Apply]: true extends IsCopy<State, Returned<Apply[Name]>> ? Name : never;
}[keyof Apply];

/** A copy with further fields is a result. So is `any`, which has all keys. */
type IsCopy<State, Result> = Result extends State
  ? [keyof Original, keyof Result] extends [keyof Result, keyof (State & Original) | number]
    ? IsSame<Pick<Result, keyof Original & keyof Result>, { [Symbol.species]?: never }>
    : false
  : false;

/** The handlers of queries, by name. */
export type QueryHandlers<State> = Readonly<
  Record<string, (state: State, input: never) => unknown>
>;

/** The names of a machine's commands. */
export type CommandName<Machine extends MachineDefinition> = NameOf<Machine["apply"]>;

/** The names of a machine's queries. */
export type QueryName<Machine extends MachineDefinition> = NameOf<Machine["query"]>;

/**
 * What a caller passes to a command: the input of its schema, or else the second parameter of its handler. Each earlier
 * handler of that name that has no schema must take all of it too.
 */
export type CommandInput<
  Machine extends MachineDefinition,
  Name extends CommandName<Machine>,
> = Understood<
  Name extends keyof Machine["commands"]
    ? SchemaInput<Machine["commands"][Name]>
    : HandlerInput<Machine["apply"][Name], undefined>,
  Machine["previous"],
  "apply",
  Name
>;

/** What a caller passes to a query: the second parameter of its handler. Each earlier handler must take all of it too. */
export type QueryInput<
  Machine extends MachineDefinition,
  Name extends QueryName<Machine>,
> = Understood<HandlerInput<Machine["query"][Name], undefined>, Machine["previous"], "query", Name>;

/** What a command returns. Any version that has the command may be in force, so this is the union of their results. */
export type CommandOutput<
  Machine extends MachineDefinition,
  Name extends CommandName<Machine>,
> = Output<Machine, "apply", Name>;

/** What a query returns. Any version that has the query may be in force, so this is the union of their answers. */
export type QueryOutput<
  Machine extends MachineDefinition,
  Name extends QueryName<Machine>,
> = Output<Machine, "query", Name>;

/** One command of a batch: its name and its input, such as `["cancel", "1A"]`. */
export type BatchCommand<Machine extends MachineDefinition> = {
  [Name in CommandName<Machine>]: undefined extends CommandInput<Machine, Name>
    ? readonly [name: Name, input?: CommandInput<Machine, Name>]
    : readonly [name: Name, input: CommandInput<Machine, Name>];
}[CommandName<Machine>];

/** The results of a batch, in the order of its commands. */
export type BatchOutput<Machine, Batch> = {
  -readonly [At in keyof Batch]: Batch[At] extends readonly [infer Name, ...unknown[]]
    ? Output<Machine, "apply", Name>
    : unknown;
};

/** The arguments after a name. The input may be left out if it can be `undefined`, but the options are always third. */
export type CallArguments<Input, Options> = undefined extends Input
  ? [input?: Input, options?: Options]
  : [input: Input, options?: Options];

type Table = "apply" | "query";

/** This is a conditional type so that the errors of the compiler list the names, and not the whole machine. */
type NameOf<Handlers> = Handlers extends unknown ? keyof Handlers & string : never;

/** A schema that does not declare its input takes its output. */
type SchemaInput<Given> =
  Given extends Schema<infer Parsed, infer Input>
    ? unknown extends Input
      ? Parsed
      : Input
    : never;

type HandlerInput<Handler, IfIgnored> = Handler extends (
  state: never,
  ...rest: infer Rest
) => unknown
  ? Rest extends [] | [never, ...unknown[]]
    ? IfIgnored
    : Rest[0]
  : unknown;

/** Narrows an input to what each earlier handler takes, because that handler may be in force. */
type Understood<Input, Earlier, Kind extends Table, Name> = TakenByAll<
  Input,
  UncheckedInputs<Earlier, Kind, Name>
>;

/** The inputs of the earlier handlers that no schema protects. */
type UncheckedInputs<Earlier, Kind extends Table, Name> = Earlier extends MachineDefinition
  ? [
      ...([Kind, Name] extends ["apply", keyof Earlier["commands"]]
        ? []
        : Name extends keyof Earlier[Kind]
          ? [HandlerInput<Earlier[Kind][Name], never>]
          : []),
      ...UncheckedInputs<Earlier["previous"], Kind, Name>,
    ]
  : [];

type Output<Machine, Kind extends Table, Name> = Machine extends MachineDefinition
  ?
      | (Name extends keyof Machine[Kind] ? Unmarked<Returned<Machine[Kind][Name]>> : never)
      | Output<Machine["previous"], Kind, Name>
  : never;

/** A handler may return its state, whose marker is of no concern to the caller. */
type Unmarked<Result> = Result extends infer State & Original ? State : Result;

type Returned<Handler> = Handler extends (...parameters: never) => infer Value ? Value : unknown;
