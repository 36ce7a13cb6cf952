import { once } from "node:events";
import { createServer } from "node:http";
import { getRequestListener } from "@hono/node-server";
import { drainOnClose } from "mosaik/operations";
import { config } from "./config.ts";
import { createRoutes } from "./routes.ts";
import { startService } from "./service.ts";

await startService("api", async (node, log) => {
  const app = await createRoutes(node, log);
  const server = createServer(getRequestListener(app.fetch));
  drainOnClose(node, server, { delayMs: config.DRAIN_MS });
  await once(server.listen(config.PORT, config.HOST), "listening");
  log.info(`listening on http://${config.HOST}:${config.PORT}`);
});
