#!/usr/bin/env bash
# socket.io 4.8.4 with socket.io-adapter 2.5.9: `io.local.timeout(ms).emitWithAck()` always times out once a cluster has
# a second server.
#
# The event is rightly not sent to the other server, but the broadcast still waits for as many servers as
# `adapter.serverCount()` says. The same call without `local` succeeds. Our adapter counts the others as having no clients.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit socket.io@4.8.4 socket.io-adapter@2.5.9
cat >local.mjs <<'JS'
import { setTimeout } from "node:timers/promises";
import { Server } from "socket.io";
import { ClusterAdapterWithHeartbeat } from "socket.io-adapter";
const adapters = [];
class InProcess extends ClusterAdapterWithHeartbeat {
  constructor(namespace) {
    super(namespace, {});
    adapters.push(this);
  }
  async doPublish(message) {
    setImmediate(() => adapters.forEach((adapter) => adapter.onMessage(message)));
  }
  doPublishResponse(_requester, response) {
    return this.doPublish(response);
  }
}
const [io] = [new Server({ adapter: InProcess }), new Server({ adapter: InProcess })];
while ((await io.sockets.adapter.serverCount()) < 2) await setTimeout(10);
for (const [name, target] of [["all", io], ["local", io.local]]) {
  console.log(name, await target.timeout(2_000).emitWithAck("ask").catch((error) => error.message));
}
process.exit();
JS
echo "socket.io@4.8.4"
actual=$(node local.mjs)
echo "$actual"
expected='all []
local operation has timed out'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
