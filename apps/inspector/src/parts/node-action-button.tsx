import type { Action } from "@mosaik/transport";
import { actOn, whyNotActOn } from "../shell/nodes.ts";
import { ActionButton, type ActionProps } from "./action-button.tsx";

/** A button that runs a diagnostic action on a node. It is disabled unless the inspector is an operator of that node. */
export function NodeActionButton<Input, Output>(
  props: ActionProps & {
    readonly peer: string;
    readonly action: Action<Input, Output>;
    readonly input: () => Input;
    /** Formats the result. */
    readonly describe: (output: Output) => string | Promise<string>;
  },
) {
  const { peer, action, input, describe, ...button } = props;
  return (
    <ActionButton
      {...button}
      disabledBecause={props.disabledBecause ?? whyNotActOn(peer, action)}
      run={async () => describe(await actOn(peer, action, input()))}
    />
  );
}
