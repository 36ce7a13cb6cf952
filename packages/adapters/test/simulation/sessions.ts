import { promisify } from "node:util";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import type { Request } from "express";
import expressSession from "express-session";
import { SessionStore } from "../../src/express-session/index.ts";

/** The part of a request that express-session works with. */
type SessionRequest = Request & { readonly session: Record<string, unknown> };

/** The sessions of one web server. It makes the calls that the middleware of express-session makes, without HTTP. */
export class SessionServer {
  readonly process: Process;
  readonly #store: SessionStore;

  constructor(process: Process) {
    this.process = process;
    this.#store = new SessionStore(process.node, { touchAfterMs: 0 });
    let ids = 0;
    const genid = () => `${process.machine.name}.${process.life}.${ids++}`;
    const options = { secret: "simulation", resave: false, saveUninitialized: false };
    expressSession({ ...options, store: this.#store, genid });
  }

  /** Begins a request. As in the middleware, it gets a new session unless its cookie names a stored one. */
  async begin(id?: string): Promise<SessionRequest> {
    const store = this.#store as SessionStore & { generate(request: Request): void }; // the middleware has added it
    const fields = { sessionID: id, sessionStore: store, headers: {} };
    const request = fields as unknown as SessionRequest; // the library reads nothing else
    const data = id && (await promisify(store.get<expressSession.SessionData>).call(store, id));
    if (data) store.createSession(request, data);
    else store.generate(request);
    return request;
  }

  touch({ sessionID, session }: SessionRequest): Promise<void> {
    return promisify(this.#store.touch).call(this.#store, sessionID, session);
  }
}

function call({ session }: SessionRequest, method: "save" | "destroy" | "regenerate") {
  return new Promise<void>((resolve, reject) => {
    session[method]((error) => (error ? reject(error) : resolve()));
  });
}

/** Runs a request on some server. Resolves with `undefined` if it fails, or if its server ends first. */
type Serve = <Result>(
  request: (server: SessionServer) => Promise<Result>,
) => Promise<Result | undefined>;

/** A user logs in, starts slow requests and logs out. Once the logout is confirmed, no cookie may name the user. */
export async function visitAndLogOut(sim: Simulation, dice: Dice, serve: Serve): Promise<void> {
  const id = await serve(async (server) => {
    const request = await server.begin();
    request.session["user"] = "ann";
    await call(request, "save");
    return request.sessionID;
  });
  if (id === undefined) return;
  const logout = dice.pick(["destroy", "regenerate", "remove the user"] as const);
  let state: "in" | "leaving" | "out" = "in";

  const slowRequest = async (server: SessionServer, field: string): Promise<void> => {
    const request = await server.begin(id);
    const { user } = request.session;
    if (user === undefined) {
      if (state === "in") sim.violation(`the session ${id} has lost its user`);
      return;
    }
    await new Promise<void>((resolve) => server.process.clock.after(dice.between(0, 600), resolve));
    const isLate = state === "out";
    if (isLate) sim.count("lateRequests");
    if (dice.chance(0.2)) return server.touch(request);
    Object.assign(request.session, { user, [field]: true });
    await call(request, "save");
    const { session } = await server.begin(request.sessionID);
    if (isLate && session["user"] !== undefined)
      sim.violation(`a slow request has brought the login of ${id} back`);
    if (state === "in" && session[field] !== true)
      sim.violation(`the session ${id} lacks the field ${field}, which was saved`);
  };
  const slow = ["a", "b", "c"].map((field) => serve((server) => slowRequest(server, field)));

  await sim.sleep(dice.between(0, 500));
  state = "leaving";
  const isOut = await serve(async (server) => {
    const request = await server.begin(id);
    if (request.sessionID !== id) return false;
    if (logout === "remove the user") delete request.session["user"];
    await call(request, logout === "remove the user" ? "save" : logout);
    return true;
  });
  if (isOut) state = "out";
  await Promise.all(slow);
  if (!isOut) return;
  const user = await serve(async (server) => (await server.begin(id)).session["user"]);
  if (user !== undefined) sim.violation(`the logout of ${id} (${logout}) was undone`);
}
