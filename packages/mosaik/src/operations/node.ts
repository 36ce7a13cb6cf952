import { checkType } from "@mosaik/primitives/internal";

/** Refuses an argument that is not a node, or a node that was composed without a required service. */
export function checkNode(owner: string, node: object, services: readonly string[]): void {
  checkType(`the first argument of ${owner}`, "a running node", node, "closing" in Object(node));
  const missing = services.find((service) => !(service in node));
  if (missing === undefined) return;
  throw new TypeError(
    `${owner} needs the ${missing} service: add "${missing}: ${missing}()" to the services of the node`,
  );
}
