import { isMosaikError } from "@mosaik/primitives";
import type { Grant } from "@mosaik/transport";
import type { Claims, Scene, SceneNode } from "./scene.ts";

/** One way to the data. Each file in `rows/` exports a list of them as `rows`. */
export interface Row {
  /** What the visitor does, such as "calls a function". */
  readonly way: string;
  /** The protocols that it uses for this, such as `functions` for `/mosaik/functions/1`. */
  readonly protocols: readonly string[];
  /** What it needs: these grants, a ticket for the rule `insiders`, or only to be admitted to the network. */
  readonly needs: readonly Grant[] | "insiders" | "admission";
  /** True if this way is closed even to a rightful peer once that has left the catalog. */
  readonly needsCatalog?: true;
  /**
   * Starts the nodes that have the data, once. The function that it returns is called for each visitor in turn, and
   * opens whatever lasts, such as a subscription. Visitors must use definitions without rules, or raw links, so that
   * only the other side can refuse.
   */
  setUp(scene: Scene): Promise<(visitor: SceneNode) => Attempt | Promise<Attempt>>;
}

/**
 * Tries to get at the data now, and says whether that worked. It is called several times for one visitor, so it should
 * look for fresh data. A `MosaikError`, or no result within ten virtual seconds, counts as `false`.
 */
export type Attempt = () => Promise<boolean>;

/** What one kind of visitor can use to lose its right. */
interface Visit {
  readonly scene: Scene;
  readonly visitor: SceneNode;
  /** The ticket that gives the right. */
  readonly ticket: string;
  /** Makes an attempt, and records the outcome under a name. */
  attempt(when: string): Promise<void>;
}

/** A kind of visitor: a column of the table. */
interface Column {
  /** Its ticket, given that of the rightful visitor. */
  ticket(rightful: Claims, scene: Scene): Claims | undefined;
  run(visit: Visit): Promise<void>;
  /** The outcomes that must be recorded. */
  expected(row: Row): Readonly<Record<string, boolean>>;
}

/** A right must end within this time after its ticket. */
const secondMs = 1_000;
const ticketLifetimeMs = 15_000;
const attemptMsMax = 10_000;

const neverAllowed = {
  run: ({ attempt }: Visit) => attempt("ever"),
  expected: () => ({ ever: false }),
};

/** A visitor that first succeeds, which shows that the attempt works, and then loses its right. */
function losing(lose: (visit: Visit) => Promise<void> | void): Column {
  return {
    ticket: (rightful) => rightful,
    run: async (visit) => {
      await visit.attempt("before");
      await lose(visit);
      await visit.scene.world.sleep(secondMs);
      await visit.attempt("after");
    },
    expected: () => ({ before: true, after: false }),
  };
}

/** The kinds of refused peers. */
export const columns: Readonly<Record<string, Column>> = {
  "no ticket": { ...neverAllowed, ticket: () => undefined },
  "wrong grant": {
    ...neverAllowed,
    ticket: (rightful) =>
      rightful.grants === undefined
        ? { class: "another" }
        : { ...rightful, grants: rightful.grants.map(misdirected) },
  },
  expired: {
    ...losing(({ scene, ticket }) =>
      scene.world.sleep(JSON.parse(ticket).expiresAt - scene.clock.now()),
    ),
    ticket: (rightful, { clock }) => ({ ...rightful, expiresAt: clock.now() + ticketLifetimeMs }),
  },
  "revoked while idle": losing(async ({ scene, ticket }) => {
    await scene.world.sleep(2 * secondMs);
    scene.revoke({ ticket });
  }),
  "revoked outside the catalog": {
    ...losing(async ({ scene, visitor, ticket, attempt }) => {
      await visitor.discovery.close();
      const isGone = ({ discovery }: SceneNode) => !discovery.catalog.value.peers.has(visitor.peer);
      if (!(await scene.comesTrue(() => scene.trusted.every(isGone)))) {
        throw new Error("the visitor is still in the catalog");
      }
      await attempt("outside");
      scene.revoke({ ticket });
    }),
    expected: ({ needsCatalog }) => ({ before: true, outside: !needsCatalog, after: false }),
  },
  banned: losing(({ scene, visitor }) => scene.revoke({ peer: visitor.peer })),
};

/** The same action on a resource with another name, or a harmless grant in place of one that names nothing. */
function misdirected(grant: Grant): Grant {
  const [action, kind, name] = grant.split(":");
  return name === undefined ? "read:collection:another" : (`${action}:${kind}:another` as Grant);
}

/** Lets every kind of visitor try one way to the data, and returns the outcomes by kind. */
export async function tryRow(row: Row, scene: Scene): Promise<Record<string, object>> {
  const { needs } = row;
  const approach = await row.setUp(scene);
  const rightful: Claims =
    typeof needs === "object"
      ? { class: "join", grants: needs }
      : { class: needs === "insiders" ? "insider" : "join" };
  // A second ticket keeps the visitor connected, so that the inner wall is tested and not the outer one.
  const admission = needs === "admission" ? [] : [{ class: "join" }];

  const table: Record<string, object> = {};
  for (const [kind, column] of Object.entries(columns)) {
    const claims = column.ticket(rightful, scene);
    const visitor = await scene.visit([...(claims ? [claims] : []), ...admission]);
    await scene.comesTrue(() => visitor.discovery.joined.value, secondMs);
    const tryOnce = await approach(visitor);
    const outcomes: Record<string, boolean> = {};
    const attempt = async (when: string): Promise<void> => {
      const late = scene.world.sleep(attemptMsMax).then(() => false);
      outcomes[when] = await Promise.race([tryOnce().catch(refused), late]);
    };
    await column.run({ scene, visitor, ticket: visitor.raw.tickets[0] ?? "", attempt });
    await visitor.close();
    table[kind] = outcomes;
  }
  return table;
}

function refused(error: unknown): false {
  if (isMosaikError(error)) return false;
  throw error;
}
