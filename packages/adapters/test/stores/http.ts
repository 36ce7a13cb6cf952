import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import express, { type ErrorRequestHandler, type Express } from "express";
import session, { type SessionOptions } from "express-session";

declare module "express-session" {
  interface SessionData {
    user: string;
  }
}

/** Adds `/login?user=`, `/me` and `/logout` to an application. */
export function addLogin(app: Express, options: Partial<SessionOptions>): Express {
  app.use(session({ secret: "test", resave: false, saveUninitialized: false, ...options }));
  app.get("/login", async (request, response) => {
    request.session.user = String(request.query["user"]);
    await promisify(request.session.save).call(request.session);
    response.send("welcome");
  });
  app.get("/me", (request, response) => {
    response.send(request.session.user ?? "nobody");
  });
  app.get("/logout", async (request, response) => {
    await promisify(request.session.destroy).call(request.session);
    response.send("bye");
  });
  return app;
}

/** An application with nothing but a login. */
export function loginApp(options: Partial<SessionOptions>): Express {
  return addLogin(express(), options);
}

/** Serves an application on a free port. An error becomes the status 500, with its code as the body. */
export async function listen(app: Express): Promise<{ url: string } & Disposable> {
  const sendCode: ErrorRequestHandler = (error, _request, response, _next) => {
    response.status(500).send(error.code ?? error.message);
  };
  const server = app.use(sendCode).listen({ port: 0, host: "127.0.0.1", backlog: 2_048 });
  await once(server, "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

/** Makes a request, and returns the answer with the cookie that it sets. */
export async function visit(url: string, cookie = "") {
  const response = await fetch(url, { headers: { cookie } });
  const { status, headers } = response;
  const newCookie = headers.get("set-cookie")?.split(";")[0] ?? "";
  return { status, headers, text: await response.text(), cookie: newCookie };
}
