import { inspect } from "node:util";
import { runScenario } from "../../scenario";

export async function GET(): Promise<Response> {
  return new Response(await runScenario().catch((error: unknown) => inspect(error)));
}
