import {
  type LogFacts,
  type Logger,
  MosaikError,
  type PeerId,
  silentLogger,
} from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { unreachableReportMs } from "../config.ts";
import { DiagnosticsRegistry } from "../diagnostics/registry.ts";
import { PeerNames } from "../peer-names.ts";
import { UnreachablePeers } from "./unreachable-peers.ts";

test("a peer that does not answer for long is reported once, until it is connected or gone", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const lines: string[] = [];
  const warn = (message: string, _: LogFacts = {}) => void lines.push(message);
  const log: Logger = { ...silentLogger, warn };
  const diagnostics = new DiagnosticsRegistry({ clock, log });
  const peers = new UnreachablePeers({ clock, diagnostics, names: new PeerNames() });
  const [one, other] = ["aa", "bb"].map((text) => text.repeat(32) as PeerId) as [PeerId, PeerId];
  const attempts = [{ address: "/ip4/10.0.0.2/tcp/4000", reason: "connection refused" }];
  const error = new MosaikError("UNAVAILABLE", "no answer", {
    detail: "unreachable",
    data: { attempts },
  });
  const fail = (peer: PeerId) => peers.failed(peer, ["/ip4/10.0.0.2/tcp/4000"], error);
  const names = () =>
    diagnostics.problemRegistry.status.value.problems.map(({ facts }) => facts["peer"]);

  fail(one);
  fail(other);
  expect(names()).toEqual([]);
  await world.run(unreachableReportMs);
  for (const peer of [one, one, other]) fail(peer);
  expect(names()).toEqual([one]);
  expect(lines).toEqual([
    "cannot connect to the peer aaaaaaaa at 10.0.0.2:4000: connection refused; check that it runs, let it `listen` or `announce` where others reach it, and open its port in firewalls",
  ]);
  peers.settled(one);
  expect(names()).toEqual([]);
  fail(other);
  expect(names()).toEqual([other]);
});
