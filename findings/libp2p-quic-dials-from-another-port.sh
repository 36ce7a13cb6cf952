#!/usr/bin/env bash
# @libp2p/dcutr 3.0.28 over @chainsafe/libp2p-quic 2.1.6: two nodes behind NATs as at home stay on their relay.
#
# QUIC is the transport for which hole punching is said to work best, as one UDP socket can both listen and dial. This
# one dials from a second socket. So no router ever sees a packet from the port that its node announces, and each drops
# what the other node sends there. With one node in public, the same programs get a direct connection.
#
# Needs root, `ip netns` and `nft`. The hosts have addresses that are reserved for benchmarks, which DCUtR would not
# dial: its copy in the temporary folder is changed to take them for public ones.
set -euo pipefail
folder=$(mktemp -d)
prefix=quic$$
finish() {
  for name in $(ip netns list | grep -o "^$prefix-[a-z0-9]*"); do
    ip netns pids "$name" | xargs -r kill
    ip netns del "$name"
  done
  rm -rf "$folder"
}
trap finish EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit node@24.21.0 libp2p@3.3.11 @chainsafe/libp2p-quic@2.1.6 @libp2p/dcutr@3.0.28 \
  @libp2p/circuit-relay-v2@4.2.13 @libp2p/identify@4.1.19 @libp2p/noise@17.0.3 @libp2p/yamux@8.0.3 @multiformats/multiaddr@13.0.3
sed -i 's/return !isPrivate(ma);/return ma.toString().startsWith("\/ip4\/198.18.");/' node_modules/@libp2p/dcutr/dist/src/utils.js
cat >peer.mjs <<'JS'
import { setTimeout as sleep } from "node:timers/promises";
import { quic } from "@chainsafe/libp2p-quic";
import { circuitRelayServer, circuitRelayTransport } from "@libp2p/circuit-relay-v2";
import { dcutr } from "@libp2p/dcutr";
import { identify } from "@libp2p/identify";
import { noise } from "@libp2p/noise";
import { yamux } from "@libp2p/yamux";
import { multiaddr } from "@multiformats/multiaddr";
import { createLibp2p } from "libp2p";

const [role, outside, target] = process.argv.slice(2);
const address = `/ip4/${outside}/udp/4001/quic-v1`;
const node = await createLibp2p({
  addresses: {
    listen: ["/ip4/0.0.0.0/udp/4001/quic-v1", ...(role === "listener" ? [`${target}/p2p-circuit`] : [])],
    appendAnnounce: [address],
  },
  transports: [quic({ ipv6: false }), circuitRelayTransport()],
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
  services: { identify: identify(), ...(role === "relay" ? { relay: circuitRelayServer() } : { dcutr: dcutr() }) },
});
if (role === "relay") {
  node.addEventListener("connection:open", ({ detail }) => {
    console.error(`${detail.remoteAddr}`.includes("/udp/4001/") ? "the port that it listens on" : "another port");
  });
  console.log(`${address}/p2p/${node.peerId}`);
} else if (role === "listener") console.log(`${target}/p2p-circuit/p2p/${node.peerId}`);
else {
  const { remotePeer } = await node.dial(multiaddr(target));
  const isDirect = () => node.getConnections(remotePeer).some(({ remoteAddr }) => !`${remoteAddr}`.includes("circuit"));
  for (let turn = 0; turn < 300 && !isDirect(); turn++) await sleep(100); // longer than all attempts of DCUtR take
  console.log(isDirect() ? "direct" : "relay");
  process.exit(0);
}
JS

add() { ip netns add "$prefix-$1" && ip -n "$prefix-$1" link set lo up; }
give() { ip -n "$prefix-$1" addr add "$3/24" dev "$2" && ip -n "$prefix-$1" link set "$2" up; }
public() {
  add "$1"
  ip -n "$prefix-hub" link add "port$2" type veth peer name wan netns "$prefix-$1"
  ip -n "$prefix-hub" link set "port$2" master hub up
  give "$1" wan "198.18.0.$2"
}
# Keeps the ports of its host, and drops what the host has not asked for.
behind_nat() {
  public "router$2" "$2"
  add "$1"
  ip -n "$prefix-router$2" link add lan type veth peer name wan netns "$prefix-$1"
  give "router$2" lan "10.1.$2.1"
  give "$1" wan "10.1.$2.2"
  ip -n "$prefix-$1" route add default via "10.1.$2.1"
  ip netns exec "$prefix-router$2" sysctl -qw net.ipv4.ip_forward=1
  ip netns exec "$prefix-router$2" nft -f - <<'NFT'
table ip router {
  chain outward { type nat hook postrouting priority 100; oifname "wan" masquerade; }
  chain here { type filter hook input priority 0; iifname "wan" ct state != { established, related } drop; }
}
NFT
}
run() { ip netns exec "$prefix-$1" node_modules/.bin/node peer.mjs "${@:2}"; }
add hub
ip -n "$prefix-hub" link add name hub type bridge
ip -n "$prefix-hub" link set hub up
public relay 1
public open 2
behind_nat left 3
behind_nat right 4

read -r relay < <(run relay relay 198.18.0.1 2>seen)
read -r listener < <(run left listener 198.18.0.3 "$relay")
version() { node -p "require('./node_modules/$1/package.json').version"; }
echo "@chainsafe/libp2p-quic $(version @chainsafe/libp2p-quic), @libp2p/dcutr $(version @libp2p/dcutr)"
actual="one behind a NAT: $(run open dialler 198.18.0.2 "$listener")
both behind NATs: $(run right dialler 198.18.0.4 "$listener")
the relay sees each node at: $(sort -u seen | paste -sd ,)"
echo "$actual"
expected='one behind a NAT: direct
both behind NATs: relay
the relay sees each node at: another port'
[ "$actual" = "$expected" ] || {
  echo "that has changed; it was:" >&2
  echo "$expected" >&2
  exit 1
}
