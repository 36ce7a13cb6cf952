export { type InspectorServer, type ServeInspectorOptions, serveInspector } from "./serve.ts";
