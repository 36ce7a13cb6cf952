export { assessNetwork, explainDisconnect } from "@mosaik/operations";
