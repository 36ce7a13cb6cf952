#!/usr/bin/env bash
# node-datachannel 0.33.4: an IceUdpMuxListener keeps its UDP port after stop().
#
# @libp2p/webrtc listens for WebRTC Direct with this class. After a node has stopped, neither a plain socket nor another
# listener can use its port, so a node with a fixed port cannot start twice in one process.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit node@24.21.0 node-datachannel@0.33.4
cat >listen.mjs <<'JS'
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { IceUdpMuxListener } from "node-datachannel";

async function bindAndClose(wanted) {
  const socket = createSocket("udp4").bind(wanted, "127.0.0.1");
  await once(socket, "listening");
  const { port } = socket.address();
  await once(socket.close(), "close");
  return port;
}
const port = await bindAndClose(0);
async function listenAndStop() {
  const listener = new IceUdpMuxListener(port, "127.0.0.1");
  await sleep(500); // a listener that is stopped at once sometimes frees its port
  listener.stop();
}
const outcome = (promise) => promise.then(() => "works", (error) => error.code ?? error.message);
console.log(`first listener: ${await outcome(listenAndStop())}`);
await sleep(2_000);
console.log(`plain socket: ${await outcome(bindAndClose(port))}`);
console.log(`second listener: ${await outcome(listenAndStop())}`);
process.exit(0);
JS
echo "node-datachannel $(node -p "require('./node_modules/node-datachannel/package.json').version")"
actual=$(./node_modules/.bin/node listen.mjs)
echo "$actual"
expected="first listener: works
plain socket: EADDRINUSE
second listener: Failed to register ICE UDP mux listener"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
