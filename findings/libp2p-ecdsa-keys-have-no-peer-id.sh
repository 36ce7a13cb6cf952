#!/usr/bin/env bash
# libp2p 3.3.11: a node cannot have an ECDSA key, though it can generate, store and use one.
#
# The specification of peer ids names four types of keys, and @libp2p/crypto has all four: it generates an ECDSA key,
# signs with it, and reads it back from its protobuf. `createLibp2p` takes any of its private keys. But
# @libp2p/peer-id 6.0.15 knows only the other three, so the node does not start.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit node@24.21.0 libp2p@3.3.11 @libp2p/crypto@5.1.23 @libp2p/peer-id@6.0.15
cat >start.mjs <<'JS'
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from "@libp2p/crypto/keys";
import { createLibp2p } from "libp2p";

const text = new TextEncoder().encode("hello");
for (const type of ["Ed25519", "secp256k1", "RSA", "ECDSA"]) {
  const privateKey = privateKeyFromProtobuf(privateKeyToProtobuf(await generateKeyPair(type)));
  const signs = await privateKey.publicKey.verify(text, await privateKey.sign(text));
  const outcome = await createLibp2p({ privateKey }).then(
    (node) => node.stop().then(() => "starts"),
    (error) => error.name,
  );
  console.log(`${type}: signs ${signs}, ${outcome}`);
}
JS
version() { node -p "require('./node_modules/$1/package.json').version"; }
echo "libp2p $(version libp2p), @libp2p/crypto $(version @libp2p/crypto), @libp2p/peer-id $(version @libp2p/peer-id)"
actual=$(./node_modules/.bin/node start.mjs)
echo "$actual"
expected="Ed25519: signs true, starts
secp256k1: signs true, starts
RSA: signs true, starts
ECDSA: signs true, UnsupportedKeyTypeError"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
