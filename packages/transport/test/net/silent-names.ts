// Resolves names beside a name server that ignores some, and prints the results. It needs network and mount namespaces of its own.
import { execSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync, writeSync } from "node:fs";
import { silentLogger } from "@mosaik/primitives";
import multicastDns from "multicast-dns";

execSync("ip link set lo up && mount -t tmpfs none /mnt");
const files = {
  "resolv.conf": "nameserver 127.0.0.1\nsearch near.test far.test\noptions timeout:30\n",
  hosts: "127.0.0.1 localhost\n10.0.0.9 Listed.far.test # db-1.far.test\n",
  "nsswitch.conf": "hosts: files dns\n",
};
for (const [name, text] of Object.entries(files)) {
  writeFileSync(`/mnt/${name}`, text);
  execSync(`mount --bind /mnt/${name} /etc/${name}`);
}

// Node reads resolv.conf when its DNS module is loaded.
const { lookup } = await import("node:dns/promises");
const { dnsNames } = await import("../../src/libp2p/addressing/names.ts");
const { libp2pTransport } = await import("../../src/libp2p/index.ts");
const { createEchoNode } = await import("./echo.ts");

const records = [
  { type: "A" as const, name: "db-3.near.test", data: "10.0.0.3" },
  ...["db-4.far.test", "db-3.near.test", "localhost"].map((target) => ({
    type: "SRV" as const,
    name: "_mosaik._tcp.near.test",
    data: { target, port: 1 },
  })),
];
const server = multicastDns({ port: 53, bind: "127.0.0.1", multicast: false });
server.on("query", ({ id, questions = [] }, from) => {
  const { name = "", type } = questions[0] ?? {};
  if (name.endsWith(".far.test") && !name.startsWith("_")) return;
  const known = records.filter((one) => one.name === name);
  const [recursionAvailable, unknownName] = [128, 3];
  const flags = recursionAvailable | (known.length === 0 ? unknownName : 0);
  const response = { id, flags, questions, answers: known.filter((one) => one.type === type) };
  server.respond(response, from);
});
await once(server, "ready");

const resolve = (address: string, signal?: AbortSignal): Promise<unknown> =>
  dnsNames.resolve(address, signal).catch(({ message }) => message);
// The last of these is silent only under the second search domain.
for (const silent of ["db-1.far.test:1", "db-2.far.test:1", "db-5:1"]) void resolve(silent);

// A name beside a peer id is looked up as part of its dial.
const start = (listen: readonly string[]) =>
  createEchoNode({ transport: libp2pTransport({ listen, mdns: false }), log: silentLogger });
const [seed, client] = await Promise.all([start(["127.0.0.1:4180"]), start([])]);
const { connect } = client.echo.context;
const someId = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
connect(`/dns/db-7.far.test/tcp/1/p2p/${someId}`).catch(() => {});
const isReached = (await connect("localhost:4180")) === seed.peer;

const [complete, short, listed, service, incomplete, abandoned] = await Promise.all([
  resolve("db-3.near.test:1"),
  resolve("db-3:1"),
  resolve("listed.far.test:1"),
  resolve("_mosaik._tcp.near.test"),
  resolve("_mosaik._tcp.near"),
  resolve("db-6.far.test:1", AbortSignal.timeout(100)),
]);
const application = (await lookup("db-3.near.test")).address;
writeSync(
  1,
  JSON.stringify({
    complete,
    short,
    listed,
    service,
    incomplete,
    abandoned,
    application,
    isReached,
  }),
);
// An ordinary exit would wait for the lookup that hangs.
process.kill(process.pid, "SIGKILL");
