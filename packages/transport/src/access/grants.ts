import { MosaikError } from "@mosaik/primitives";
import { quoteForShell } from "@mosaik/primitives/internal";

/**
 * The actions on each kind of resource, each with the other actions that it includes. Writing includes reading,
 * because the outcome of a conditional write reveals the stored value.
 */
const actionsByKind = {
  collection: { read: [], write: ["read"], manage: ["read", "write"] },
  queue: { read: [], add: [], work: [], manage: ["read", "add", "work"] },
  log: { read: [], append: [], work: [], manage: ["read", "append", "work"] },
  lock: { hold: [] },
  election: { hold: [] },
  schedule: { hold: [] },
  topic: { publish: [], subscribe: [] },
  presence: { publish: [], subscribe: [] },
} as const;

type ResourceKind = keyof typeof actionsByKind;

/** The kinds of resources in the key space. A data node has a copy of them all, so `keep:data` includes them. */
const keySpaceKinds: readonly ResourceKind[] = [
  "collection",
  "queue",
  "log",
  "lock",
  "election",
  "schedule",
];

/**
 * A permission that a ticket or the configuration of a node gives to a peer: `ACTION:KIND:NAME`, such as
 * `read:collection:prices` or `add:queue:emails`. A name that ends in `*` stands for all names with that prefix.
 *
 * A grant on a topic or on presence may be narrowed to a subject, or to the subjects with a prefix:
 * `subscribe:topic:chat/room.42` or `publish:topic:chat/user.ann.*`.
 *
 * To insert a value, such as the id of a user, use the tag `grant`.
 *
 * Four grants name no resource: `list:data` shows the names of everything in the key space, `keep:data` lets a node be
 * a data node and includes every right in the key space, `operate:node` allows actions on nodes, and reading and
 * changing all collections, queues and event logs, and `*` grants everything.
 *
 * `write:collection` includes clearing a collection, raising its `limit` or `keepHighest`, and reserving its keys.
 * `add:queue` and `append:log` can give a new queue or log its retention, but cannot change that of an existing one.
 * If an id is taken, the node learns the state of that job or the offset of that event, but no value, result or error.
 * `add:queue` includes child jobs, whose results their parent gets. With `work:queue`, a worker also stores the
 * queue's rate limit and concurrency, and can raise its retention and its duplicate window.
 *
 * The outbox and the gateway attach maps such as `mails##outbox.receipts` to their targets. A grant names such a map
 * by the part after `##`, and a write also needs the right to add to the target.
 */
export type Grant =
  | {
      [K in ResourceKind]: `${keyof (typeof actionsByKind)[K] & string}:${K}:${string}`;
    }[ResourceKind]
  | "list:data"
  | "keep:data"
  | "operate:node"
  | "*";

/**
 * The actions that each `ACTION:KIND:` prefix grants, which are its own action and the actions that
 * it includes.
 */
const included: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(actionsByKind).flatMap(([kind, actions]) =>
    Object.entries<readonly string[]>(actions).map(([action, others]) => [
      `${action}:${kind}:`,
      [action, ...others].map((each) => `${each}:${kind}:`),
    ]),
  ),
);

/** The grants that name no resource, each with the others that it includes. */
const wholeGrants: Readonly<Record<string, readonly string[]>> = {
  "list:data": [],
  "keep:data": [
    "list:data",
    ...keySpaceKinds.flatMap((kind) =>
      Object.keys(actionsByKind[kind]).map((action) => `${action}:${kind}:*`),
    ),
  ],
  // An operator looks into all data and fixes it, but neither runs jobs nor holds locks.
  "operate:node": [
    "list:data",
    ...(["collection", "queue", "log"] as const).flatMap((kind) =>
      Object.keys(actionsByKind[kind])
        .filter((action) => action !== "work")
        .map((action) => `${action}:${kind}:*`),
    ),
  ],
  "*": [],
};

/**
 * Returns everything that a grant permits, including implied actions. The result is empty if the
 * text is not a grant.
 */
function expand(grant: string): readonly string[] {
  const others = Object.hasOwn(wholeGrants, grant) ? wholeGrants[grant] : undefined;
  if (others !== undefined) return [grant, ...others];
  const [, head = "", name = ""] = /^([a-z]+:[a-z]+:)([^*]+\*?|\*)$/s.exec(grant) ?? [];
  const names = /:(topic|presence):$/.test(head) ? withSubjects(name) : [name];
  return (included.get(head) ?? []).flatMap((each) => names.map((one) => `${each}${one}`));
}

/**
 * What a grant on a topic covers, in the form `NAME/SUBJECT`. A narrowed grant includes the empty subject, by which a
 * node asks whether a peer may use any part of the topic.
 */
function withSubjects(name: string): readonly string[] {
  const slash = name.indexOf("/");
  if (slash < 0) return [name.endsWith("*") ? name : `${name}/*`];
  // A grant is a prefix and not a pattern, so a grant with ">" would silently permit nothing.
  return name.includes(">") ? [] : [name, name.slice(0, slash + 1)];
}

/**
 * Checks grants that a caller gave.
 *
 * @throws `TypeError` if they are not a list of strings. `RangeError` if one of them is not a grant.
 */
export function checkGrants(name: string, grants: unknown): asserts grants is readonly Grant[] {
  if (!Array.isArray(grants) || grants.some((grant) => typeof grant !== "string")) {
    throw new TypeError(`${name} must be a list of grants, such as ["read:collection:prices"]`);
  }
  for (const grant of grants) checkGrant(name, grant);
}

/**
 * Checks one grant that a caller gave.
 *
 * @throws `RangeError` if the text is not a grant.
 */
export function checkGrant(name: string, text: string): asserts text is Grant {
  if (expand(text).length > 0) return;
  const forms = [...included.keys()].map((head) => `${head}NAME`).concat(Object.keys(wholeGrants));
  throw new RangeError(
    `${name} has "${text}", which is not a grant: expected one of ${forms.join(", ")}. A NAME may end in * to match a prefix`,
  );
}

/** Creates the error for a request that needs a grant which this node does not have. */
export function missingGrant(grant: Grant): MosaikError {
  const command = `mosaik tickets issue --network NETWORK --issuer-key FILE --sub PEER --class join --grant ${quoteForShell(grant)}`;
  const message = `this node lacks the grant "${grant}": give it a ticket from ${command}`;
  return new MosaikError("NOT_ALLOWED", message, { detail: "grant", data: { grant } });
}

/**
 * A set of grants that is quick to search. Unknown grants, which a later release may issue, permit
 * nothing.
 */
export class GrantSet {
  readonly #exact = new Set<string>();
  readonly #prefixes: string[] = [];

  constructor(grants: readonly string[]) {
    for (const grant of grants.flatMap(expand)) {
      if (grant.endsWith("*")) this.#prefixes.push(grant.slice(0, -1));
      else this.#exact.add(grant);
    }
  }

  /** True if the set includes a grant. */
  has(grant: Grant): boolean {
    return this.#exact.has(grant) || this.#prefixes.some((prefix) => grant.startsWith(prefix));
  }

  /** Like {@link has}, but if the grant ends in `*`, any one of the grants that it stands for will do. */
  overlaps(grant: Grant): boolean {
    if (this.has(grant)) return true;
    const isCovered = (own: string): boolean => own.startsWith(grant.slice(0, -1));
    return grant.endsWith("*") && [...this.#exact, ...this.#prefixes].some(isCovered);
  }
}
