import type { Action } from "@mosaik/transport";
import { actOn, mayActOn } from "../shell/nodes.ts";
import { whyReadOnly } from "../shell/server.ts";
import { ActionButton, type ActionProps } from "./action-button.tsx";

/** A button that runs a diagnostic action on a node. It is disabled unless the inspector is an operator of that node. */
export function NodeActionButton<Input, Output>(
  props: ActionProps & {
    readonly peer: string;
    readonly action: Action<Input, Output>;
    readonly input: () => Input;
    /** Formats the result. */
    readonly describe: (output: Output) => string;
  },
) {
  const { peer, action, input, describe, ...button } = props;
  const whyNot = whyReadOnly.value ?? "The inspector's node is not an operator of this node.";
  return (
    <ActionButton
      {...button}
      disabledBecause={mayActOn(peer, action) ? undefined : whyNot}
      run={async () => describe(await actOn(peer, action, input()))}
    />
  );
}
