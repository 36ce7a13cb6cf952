import { library } from "../../tooling/config/tsup.shared.ts";

export default library({
  "express-rate-limit": "src/express-rate-limit/index.ts",
  "express-session": "src/express-session/index.ts",
  gateway: "src/gateway/index.ts",
  keyv: "src/keyv/index.ts",
  postgres: "src/postgres/index.ts",
  internal: "src/internal.ts",
  "socket.io": "src/socket.io/index.ts",
});
