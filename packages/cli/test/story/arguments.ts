// The arguments that take a node, a stream, a group or a step, and how to see that they have found the right one.

import { dataNodeNames, groupNames, names, stepNames, streamNames } from "./shop.ts";
import { commands } from "./tables.ts";

/** Something that tables list. */
export interface Thing {
  readonly kind: "node" | "data node" | "stream" | "group" | "step";
  readonly name: string;
  /** A step has none. */
  readonly id: string;
}

/** One attempt to pass a printed text. Its number makes files and locks unique. */
export interface Attempt extends Thing {
  readonly text: string;
  readonly number: number;
}

/** The command line of an attempt, and a text that it only prints if it has understood. */
type Use = (attempt: Attempt) => readonly [line: string, proof: string];

const [db1, db2] = dataNodeNames;
const otherThan = (name: string): string => (name === db1 ? db2 : db1);
const short = (id: string): string => id.slice(0, 8);

// Commands that would harm the story are answered with "no" at their question, which names what they have found.
const nodeUses: Readonly<Record<string, Use>> = {
  "peers show id": ({ text, id }) => [`peers show ${text} --json`, `"peer":"${id}"`],
  "peers ping id": ({ text, id }) => [`peers ping ${text} --count 1 --json`, id],
  "peers why id": ({ text, name }) => [`peers why ${text} ${otherThan(name)} --json`, '"causes"'],
  "peers why other": ({ text, name }) => [
    `peers why ${otherThan(name)} ${text} --json`,
    '"causes"',
  ],
  "peers dismiss id": ({ text, name }) => [
    `peers dismiss ${text}`,
    `${name} is still in the network`,
  ],
  "peers ban id": ({ text, id }) => [`peers ban ${text}`, id],
  "streams sub --peer": ({ text, id }) => [
    `streams sub ${streamNames[0]} --peer ${text} --limit 1 -o value`,
    id,
  ],
  "functions call --peer": ({ text, id }) => [
    `functions call ${names.function} --peer ${text}`,
    id,
  ],
  "data end-lease --holder": ({ text, number }) => [
    `data end-lease lock-${number} --holder ${text} --yes --json`,
    '"ended":1',
  ],
  "metrics id": ({ text, id }) => [`metrics ${text}`, short(id)],
};

const dataNodeUses: Readonly<Record<string, Use>> = {
  "groups step-down --to": ({ text }) => [
    `groups step-down ${groupNames[0]} --to ${text}`,
    "transfer the leadership",
  ],
  "groups query --from": ({ text, id }) => [
    `groups query ${groupNames[0]} name --from ${text} --json`,
    id,
  ],
  "groups backup --from": ({ text, id, number }) => [
    `groups backup ${groupNames[0]} from-${number} --from ${text} --json`,
    id,
  ],
  "data can-stop node": ({ text }) => [`data can-stop ${text}`, "can be stopped now"],
  "data drain node": ({ text, id }) => [`data drain ${text} --undo --json`, id],
};

const streamUses: Readonly<Record<string, Use>> = {
  "peers ls --stream": ({ text }) => [`peers ls --stream ${text}`, db1],
  "peers why --stream": ({ text }) => [
    `peers why ${db2} ${db1} --stream ${text} --json`,
    '[{"kind":"connected"',
  ],
  "streams show name": ({ text }) => [`streams show ${text}`, db1],
  // Attempts run side by side, so one's subscriber may first get what another publishes. Every item names its stream.
  "streams sub name": ({ text, name }) => [`streams sub ${text} --limit 1 -o value`, `@${name}`],
  "streams pub name": ({ text, name }) => [
    `streams pub ${text} "hello@${name}" --json`,
    `"${name}"`,
  ],
};

const groupUses: Readonly<Record<string, Use>> = {
  "groups status group": ({ text }) => [`groups status ${text}`, db1],
  "groups leader group": ({ text, id }) => [`groups leader ${text} --json`, id],
  "groups step-down group": ({ text, id }) => [`groups step-down ${text}`, short(id)],
  "groups configure group": ({ text, id }) => [`groups configure ${text} --json`, id],
  "groups log group": ({ text }) => [`groups log ${text}`, "configuration"],
  "groups query group": ({ text, name }) => [`groups query ${text} name`, name],
  "groups backup group": ({ text, id, number }) => [
    `groups backup ${text} of-${number} --json`,
    id,
  ],
  "groups keep group": ({ text }) => [
    `groups keep ${text} 00000000 --save other`,
    "unknown instance",
  ],
  "groups recover group": ({ text, name }) => [`groups recover ${text}`, name],
  "groups restore group": ({ text, name, number }) => [`groups restore ${text} of-${number}`, name],
};

const stepUses: Readonly<Record<string, Use>> = {
  "queues restart --from-step": ({ text, name }) => [
    `queues restart ${names.queue} trip-${stepNames.indexOf(name)} --from-step ${text} --yes`,
    `waits: ${name}`,
  ],
};

export const usesByKind: Readonly<Record<Thing["kind"], Readonly<Record<string, Use>>>> = {
  node: nodeUses,
  "data node": { ...nodeUses, ...dataNodeUses },
  stream: streamUses,
  group: groupUses,
  step: stepUses,
};

/** Arguments that look like those above, but confer trust, and so need a whole id, or take something else. */
export const otherArguments: readonly string[] = [
  ...["tickets issue --sub", "tickets verify --key", "tickets verify --peer"],
  ...["queues add --id", "queues signal --id", "event-logs append --id"],
  ...["event-logs seek group", "event-logs delete-group group", "explain id"],
];

/** The arguments and options in the tree of commands that seem to take a node, a stream, a group or a step. */
export function argumentsInTree(): string[] {
  return [...commands].flatMap(([words, command]) => {
    const isKind = (name: string): boolean =>
      /^(id|other|peer|peer-id|node|group|stream|step)$/.test(name);
    const positional = command.registeredArguments
      .map((one) => one.name())
      .filter((name) => isKind(name) || (name === "name" && words.startsWith("streams")));
    const options = command.options
      .filter((option) => option.required && option.long !== "--authority")
      .filter((option) =>
        [/<(.*)>/.exec(option.flags)?.[1] ?? "", option.name().replace(/^from-/, "")].some(isKind),
      )
      .map(({ long }) => long);
    return [...positional, ...options].map((name) => `${words} ${name}`);
  });
}
