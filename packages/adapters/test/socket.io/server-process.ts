// One Socket.IO server of processes.integration.test.ts. Its arguments are its seeds.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createNode } from "mosaik";
import { Server } from "socket.io";
import { createAdapter } from "../../src/socket.io/index.ts";

const seeds = process.argv.slice(2);
const node = await createNode({
  network: "socket-io-processes",
  seeds,
  data: false,
  closeOnSignals: true,
});
const http = createServer().listen(0, "127.0.0.1");
const io = new Server(http);
io.adapter(createAdapter(node, { requestTimeoutMs: 120_000 }));
node.beforeClose(() => io.close());

io.on("connection", (socket) => {
  void socket.join("room");
  socket.on("say", (value) => io.to("room").emit("said", value));
  socket.on("servers", async (done) => done(await io.sockets.adapter.serverCount()));
  socket.on("members", async (done) => {
    done((await io.in("room").fetchSockets()).map(({ id }) => id).sort());
  });
  socket.on("poll", async (done) => {
    done((await io.to("room").timeout(120_000).emitWithAck("vote")).sort());
  });
});
await once(http, "listening");
process.send?.({
  url: `http://127.0.0.1:${(http.address() as AddressInfo).port}`,
  invite: node.invite(),
});
process.on("disconnect", () => process.exit());
