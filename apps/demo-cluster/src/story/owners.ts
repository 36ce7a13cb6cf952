// A new candidate takes keys only after 20 seconds. The story plays other acts between these two instead of waiting.
import { ListOwned, ownedKeys } from "../owners.ts";
import { type Act, membersOf, type Stage } from "./act.ts";
import { poll } from "./polling.ts";

/** The time within which the keys of a killed recorder get a new owner, with the default lease. */
const takeoverMs = 11_000;

/** The keys of each running recorder, by its name. */
type Shares = ReadonlyMap<string, readonly string[]>;

/** A recorder joins another that owns all keys. */
export const ownerJoins: Act = {
  title: "a recorder joins, and stands for the keys that another owns",
  async play(stage) {
    await checkShares(stage, { name: "each key has one owner", targetMs: takeoverMs });
    await stage.cluster.supervisor.start("recorder");
  },
};

/** The recorder that has joined gets its share, and is killed. */
export const ownersMove: Act = {
  title: "keys move to the new recorder, and back when it is killed",
  async play(stage) {
    const newcomer = membersOf(stage, "recorder").reduce((newest, member) =>
      member.spawnedAt > newest.spawnedAt ? member : newest,
    );
    await checkShares(stage, {
      name: "the new recorder takes a share of the keys",
      since: newcomer.state.at,
      targetMs: 25_000,
    });
    const killedAt = performance.now();
    await stage.cluster.supervisor.kill(newcomer.name);
    await checkShares(stage, {
      name: "the keys of the killed recorder get a new owner",
      since: killedAt,
      targetMs: takeoverMs,
    });
  },
};

/** Checks that each key comes to have exactly one owner, and each running recorder some keys. */
async function checkShares(
  stage: Stage,
  check: { readonly name: string; readonly targetMs: number; readonly since?: number },
): Promise<void> {
  using shares = poll(() => readShares(stage));
  await stage.checks.holds({
    ...check,
    missing: () => flawsOf(shares.value ?? new Map()),
    detail: () =>
      [...(shares.value ?? [])].map(([name, keys]) => `${name} owns ${keys.length}`).join(", "),
  });
}

async function readShares(stage: Stage): Promise<Shares> {
  const { functions } = stage.cluster.observer.node;
  const answers = membersOf(stage, "recorder").map(async ({ name, state }) => {
    const keys = await functions.call(ListOwned, undefined, {
      peers: ({ peer }) => peer === state.peer,
    });
    return [name, keys] as const;
  });
  return new Map(await Promise.all(answers));
}

function flawsOf(shares: Shares): string[] {
  const owned = [...shares.values()].flat();
  return [
    ...[...shares].flatMap(([name, keys]) => (keys.length === 0 ? [`${name} owns no key`] : [])),
    ...ownedKeys.flatMap((key) => {
      const owners = owned.filter((one) => one === key).length;
      return owners === 1 ? [] : [`${key} has ${owners} owners`];
    }),
  ];
}
