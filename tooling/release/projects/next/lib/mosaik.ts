// Save as lib/mosaik.ts
import { isMosaikError, optionsFromEnv, sharedNode } from "mosaik";

export const getNode = () => sharedNode(optionsFromEnv({ network: "shop" }));

export function errorResponse(error: unknown): Response {
  if (!isMosaikError(error)) throw error;
  const { code, message } = error;
  if (code === "INVALID_VALUE") return Response.json({ code, message }, { status: 400 });
  console.error(error);
  const status = code === "UNKNOWN_OUTCOME" ? 504 : error.retryable ? 503 : 500;
  return Response.json({ code }, { status });
}
