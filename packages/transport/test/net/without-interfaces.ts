// Runs nodes in a process that cannot list its network interfaces for a while, and prints what became of them.
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { type Clock, silentLogger } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { type Libp2pTransportOptions, libp2pTransport } from "../../src/libp2p/index.ts";
import { addressRefreshMs } from "../../src/libp2p/options.ts";
import { createEchoNode } from "./echo.ts";

const warned = Promise.withResolvers<string>();
const log = { ...silentLogger, child: () => log, warn: warned.resolve };
const after: Clock["after"] = (ms, run) =>
  systemClock.after(ms === addressRefreshMs ? 20 : ms, run);
const clock: Clock = { ...systemClock, after };
const start = (options: Libp2pTransportOptions) =>
  createEchoNode({
    secret: "9c41e7a05d3b86f2c0178e5fb6d2a394",
    log: silentLogger,
    transport: (context) => libp2pTransport(options)({ ...context, clock, log }),
  });

const server = await start({});
const before = server.addresses.join();
os.networkInterfaces = () => {
  throw new Error(
    "A system error occurred: uv_interface_addresses returned Unknown system error 24",
  );
};
syncBuiltinESMExports();

const warning = await warned.promise;
const client = await start({ listen: [], mdns: true });
const reached = await client.echo.context.connect(server.addresses.at(-1) ?? "");
const refusal = await start({}).catch(({ code, message }) => `${code}: ${message}`);
const facts = {
  warning,
  refusal,
  isKept: server.addresses.join() === before,
  isReached: reached === server.peer,
};
process.stdout.write(JSON.stringify(facts));
await Promise.all([client.close(), server.close()]);
