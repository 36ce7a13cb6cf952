#!/usr/bin/env bash
# @fastify/session 11.2.2: with the default `rolling: true`, a request that only reads its session undoes a change that
# another request has saved in the meantime. This uses the library's own memory store.
#
# The README describes `rolling` as renewing the cookie. But the renewal saves the whole session, with the data that the
# request read when it began. With `rolling: false` the change is kept.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit fastify@5.12.10 @fastify/cookie@11.1.6 @fastify/session@11.2.2
cat >look.mjs <<'JS'
import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import fastify from "fastify";

for (const options of [{}, { rolling: false }]) {
  const app = fastify();
  await app.register(fastifyCookie);
  await app.register(fastifySession, { secret: "s".repeat(32), cookie: { secure: false }, ...options });
  let cookie = "";
  const visit = (url) => app.inject({ url, headers: { cookie } });
  app.get("/choose/:colour", async (request) => (request.session.colour = request.params.colour));
  app.get("/colour", async (request) => request.session.colour);
  // This route never touches its session. Another request begins and ends while it runs.
  app.get("/slow", async () => {
    await visit("/choose/blue");
    return (await visit("/colour")).body;
  });
  cookie = (await visit("/choose/red")).headers["set-cookie"].split(";")[0];
  const during = (await visit("/slow")).body;
  console.log(`${JSON.stringify(options)}: ${during} during the slow request, ${(await visit("/colour")).body} after it`);
}
JS
actual=$(node look.mjs)
echo "$actual"
expected='{}: blue during the slow request, red after it
{"rolling":false}: blue during the slow request, blue after it'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
