import type { Range, Sighting, Tally } from "./orders.ts";
import type { Role } from "./plan.ts";

/** The run and the sequence of the next item of each producer, by its peer id. */
export type Places = Readonly<Record<string, { incarnation: string; sequence: number }>>;

/** What an actor, which plays one role during one life of a process, tells the model. */
export type Observation =
  | { readonly kind: "started"; readonly role: Role }
  /** The program has met something that must not happen, such as an unexpected error. */
  | { readonly kind: "broken"; readonly what: string }
  // Producers. `to` is exclusive.
  | { readonly kind: "opened"; readonly run: string; readonly peer: string }
  | { readonly kind: "sending"; readonly run: string; readonly to: number }
  | { readonly kind: "sent"; readonly run: string; readonly to: number }
  | { readonly kind: "confirmed"; readonly run: string; readonly n: number }
  | { readonly kind: "closed"; readonly run: string }
  /** The producer has carried out a command, and sends nothing until the next. */
  | { readonly kind: "resting"; readonly after: Command }
  // Consumers, replays and members of groups.
  | ({ readonly kind: "item"; readonly peer: string } & Sighting)
  | {
      readonly kind: "gap";
      readonly peer: string;
      readonly count: number | undefined;
      readonly hasReason?: boolean;
    }
  | {
      readonly kind: "history-gap";
      readonly peer: string;
      readonly run: string;
      readonly from: number;
      readonly to: number | undefined;
      readonly reason: string;
    }
  | { readonly kind: "subscribed"; readonly peers: readonly string[] }
  | { readonly kind: "position"; readonly places: Places; readonly isLive: boolean }
  /** A step of a handler. `dead`: the item went to `onDeadLetter`. `aborted`: the handler's signal has aborted. */
  | ({
      readonly kind: "handler";
      readonly step: "began" | "hangs" | "threw" | "aborted" | "done" | "dead";
    } & Sighting)
  // Keepers.
  | { readonly kind: "durable"; readonly items: number }
  /** The other keepers that a history knows, and whether it gives out the items of a group. */
  | {
      readonly kind: "keeping";
      readonly peer: string;
      readonly knows: readonly string[];
      readonly leads: boolean;
    }
  // Views.
  | {
      readonly kind: "view";
      readonly entries: Readonly<Record<string, Tally>>;
      readonly places: Places;
      readonly missed: number;
      readonly hash: string;
    };

/** An observation and its source. */
export type Event = Observation & { readonly process: number; readonly actor: string };

/**
 * The commands with which a story comes to its end. `rest`: producers stop sending, and readers no longer pause.
 * `release`: handlers no longer hang. `send-last` and `send-fresh`: each producer sends one more item.
 */
export type Command = "rest" | "release" | "send-last" | "send-fresh";

/** What a new process finds on a copy of a keeper's disk. */
export interface Found {
  /** The items that a replay gets, by run. */
  readonly items: Readonly<Record<string, readonly Range[]>>;
  /** The items whose bytes are in the files, whether or not they are served. */
  readonly marks: readonly { readonly run: string; readonly n: number }[];
  readonly faults: readonly string[];
}
