import type { Action } from "@mosaik/transport/advanced";
import { inspectionOf } from "../shell/app.ts";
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
  const inspection = inspectionOf(peer);
  const mayAct = inspection?.mayAct === true && inspection.actions.has(action.name);
  return (
    <ActionButton
      {...button}
      disabledBecause={
        mayAct
          ? undefined
          : "This needs the operate:node grant. Start mosaik inspect with --authority-key."
      }
      run={async () => {
        const output = await inspection?.act(action, input());
        return output === undefined ? "" : describe(output);
      }}
    />
  );
}
