import { createServer } from "node:http";
import { RateLimitStore } from "@mosaik/adapters/express-rate-limit";
import { SessionStore } from "@mosaik/adapters/express-session";
import { KeyvStore } from "@mosaik/adapters/keyv";
import { createAdapter } from "@mosaik/adapters/socket.io";
import express, { type Request } from "express";
import { rateLimit } from "express-rate-limit";
import session from "express-session";
import Keyv from "keyv";
import { createNode, optionsFromEnv } from "mosaik";
import { Server } from "socket.io";

declare module "express-session" {
  interface SessionData {
    user: string;
  }
}

const { PORT = "3000", SESSION_SECRET = "for development only" } = process.env;
const node = await createNode({ ...optionsFromEnv({ network: "chat" }), closeOnSignals: true });
await node.dataNode?.when.ready();

const app = express();
const server = createServer(app);
const io = new Server(server, { transports: ["websocket"] });
io.adapter(createAdapter(node));
node.beforeClose(() => io.close());

const sessions = session({
  store: new SessionStore(node),
  secret: SESSION_SECRET,
  resave: false,
  saveUninitialized: false,
});
const loginLimit = rateLimit({
  store: new RateLimitStore(node, { name: "requests" }),
  windowMs: 15 * 60_000,
  limit: 5,
});
const cache = new Keyv({ store: new KeyvStore(node) });

app.use(sessions);
app.post("/login/:user", loginLimit, (request, response, next) => {
  request.session.user = String(request.params["user"]); // a real login checks a password first
  request.session.save((error) => (error ? next(error) : response.send("welcome\n")));
});
app.get("/me", (request, response) => {
  response.send(`${request.session.user ?? "nobody"}\n`);
});
app.get("/report", async (_request, response) => {
  let report = await cache.get("report");
  if (report === undefined) {
    report = `computed by process ${process.pid}\n`;
    await cache.set("report", report, 60_000);
  }
  response.send(report);
});

io.engine.use(sessions);
io.on("connection", (socket) => {
  const { user = "a guest" } = (socket.request as Request).session;
  socket.join("lobby");
  socket.on("say", (text) => io.to("lobby").emit("said", `${user}: ${text}`));
});

server.listen(Number(PORT), () => console.log("listening on", server.address()));
