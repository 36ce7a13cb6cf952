import { flushCompileCache } from "node:module";
import { discovery } from "@mosaik/discovery";
import { deriveKey } from "@mosaik/primitives/internal";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { GroupKey, type GroupStatus, groups, lanTimings } from "../../src/index.ts";
import { fileStorage } from "../../src/storage/node/file-storage.ts";
import { type Change, Ledger } from "./ledger.ts";
import type { Ask, Call, MemberInit, Notice } from "./messages.ts";

/*
 * One member in a process of its own, over real sockets and on a real disk. The parent process sends
 * requests over the channel between the processes. This process ends when the channel closes.
 */

const { number, secret, ports, directory }: MemberInit = JSON.parse(process.argv[2] ?? "{}");
const keyOf = (what: string): Uint8Array => deriveKey(Buffer.from(secret, "hex"), what);
const say = (notice: Notice): void => void process.send?.(notice);
process.on("disconnect", () => process.exit(0));

const address = (port: number | undefined): string => `/ip4/127.0.0.1/tcp/${port}`;
const network = await composeNode({
  network: "processes",
  seeds: ports.filter((_, at) => at !== number).map(address),
  secret,
  secretKey: keyOf(`member ${number}`),
  transport: libp2pTransport({ listen: [address(ports[number])] }),
  services: { discovery: discovery(), groups: groups() },
});
const group = await network.groups.join(Ledger, {
  key: GroupKey.of(keyOf("group")),
  storage: fileStorage(directory),
  founders: ports.length,
  timings: lanTimings,
  tuning: { snapshotEntries: 500, snapshotTrailing: 50 },
});

say({ kind: "joined", me: group.me });
flushCompileCache(); // a killed process leaves none by itself
let told = "";
function report(status: GroupStatus): void {
  const { state, role, term, leader, online, alarms } = status;
  const news = JSON.stringify({ state, role, term, leader, online, alarms });
  if (news !== told) say({ kind: "status", status });
  told = news;
}
// A member that has replayed its log may be online already, and its status then need not change again.
report(group.status.value);
group.status.subscribe(report);

process.on("message", ({ call, ask }: Call) => {
  answer(ask).then(
    (value) => say({ kind: "answer", call, value }),
    (error: unknown) => say({ kind: "failure", call, code: codeOf(error) }),
  );
});

async function answer(ask: Ask) {
  switch (ask.kind) {
    case "change":
      return group.execute("change", ask.change satisfies Change);
    case "read":
      return (await group.query("at", ask.key, { consistency: "strong" })).value;
    case "lead":
      return group.lead(async ({ token }): Promise<never> => {
        const change: Change = { operation: token, key: 0, kind: "write", expected: 0, value: 0 };
        for (;;) await group.feed("change", change);
      });
    case "book":
      return (await group.query("book", undefined, { consistency: "strong" })).value;
    default:
      return ask satisfies never;
  }
}

function codeOf(error: unknown): string {
  const isCoded = error instanceof Error && "code" in error;
  return isCoded ? String(error.code) : String(error);
}
