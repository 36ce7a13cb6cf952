// A web server that is also one of three data nodes. Its arguments are its folder and its seeds.
import { silentLogger } from "@mosaik/primitives";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { createNode } from "mosaik";
import { RateLimitStore } from "../../src/express-rate-limit/index.ts";
import { SessionStore } from "../../src/express-session/index.ts";
import { addLogin, listen } from "./http.ts";

const [dir = "", ...seeds] = process.argv.slice(2);
const node = await createNode({
  network: "stores",
  listen: ["127.0.0.1:0"],
  mdns: false,
  log: silentLogger,
  founders: 3,
  dir,
  seeds,
});

const app = express();
app.get("/role", (_request, response) => {
  const status = node.dataNode?.group.status.value;
  response.send(status?.online ? status.role : "offline");
});
const limiter = rateLimit({
  windowMs: 3_600_000,
  limit: 100,
  keyGenerator: (request) => String(request.query["client"]),
  store: new RateLimitStore(node, { name: "rate-limits" }),
});
app.get("/limited", limiter, (_request, response) => void response.send("ok"));
const { url } = await listen(addLogin(app, { store: new SessionStore(node) }));
process.send?.({ url, addresses: node.addresses });
