import { createServer } from "node:net";
import type { Connection, Transport } from "@libp2p/interface";
import { silentLogger } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { limitBeforeAdmission } from "./connecting/before-admission.ts";
import { withOwnPorts } from "./sockets/own-ports.ts";
import { withoutSilentSockets } from "./sockets/silent-sockets.ts";
import { protectListener } from "./sockets/websockets.ts";

const bare = (): Transport => ({ createListener: () => ({}) }) as never;

test.each([
  ["own ports", () => withOwnPorts(bare)({}).createListener({} as never)],
  ["silent sockets", () => withoutSilentSockets(bare, 1)({}).createListener({} as never)],
  [
    "origins",
    () => protectListener({ server: createServer() } as never, {} as never, silentLogger),
  ],
  ["peers before their admission", () => limitBeforeAdmission({} as Connection, [])],
])("the guard for %s throws if libp2p lacks the field that it patches", (_, apply) => {
  expect(apply).toThrow(expect.objectContaining({ code: "INCOMPATIBLE" }));
});
