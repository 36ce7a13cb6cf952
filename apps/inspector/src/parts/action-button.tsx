import type { Action } from "@mosaik/transport/advanced";
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { inspectionOf } from "../shell/app.ts";
import { route } from "../shell/route.ts";

/** A button that runs an action on a node after a confirmation. Disabled unless the inspector is an operator of that node. */
export function ActionButton<Input, Output>(props: {
  readonly peer: string;
  readonly action: Action<Input, Output>;
  readonly input: () => Input;
  readonly label: string;
  readonly question: string;
  /** Marks an action that is easily mistaken for a harmless one. */
  readonly isDangerous?: boolean;
  /** Formats the result. */
  readonly describe: (output: Output) => string;
  readonly children?: ComponentChildren;
}) {
  const { peer, action, input, label, question, isDangerous, describe, children } = props;
  const isConfirming = useSignal(false);
  const outcome = useSignal("");
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    if (isConfirming.value) dialog.current?.showModal();
    else dialog.current?.close();
  }, [isConfirming.value]);
  const inspection = inspectionOf(peer);
  const may =
    inspection?.mayAct === true &&
    inspection.actions.has(action.name) &&
    route.value.at === undefined;
  const act = async (): Promise<void> => {
    isConfirming.value = false;
    outcome.value = "…";
    try {
      const output = await inspection?.act(action, input());
      outcome.value = output === undefined ? "" : describe(output);
    } catch (error) {
      outcome.value = error instanceof Error ? error.message : String(error);
    }
  };
  const confirm = (yes: boolean) => (): void => {
    isConfirming.value = yes;
  };
  return (
    <span class="act">
      {children}
      <button
        type="button"
        class={isDangerous ? "danger" : undefined}
        disabled={!may}
        title={
          may
            ? undefined
            : "This needs the operate:node grant. Start mosaik inspect with --authority-key."
        }
        onClick={confirm(true)}
      >
        {label}
      </button>
      <span role="status">{outcome.value}</span>
      <dialog ref={dialog} aria-label={label} onClose={confirm(false)}>
        <p>{question}</p>
        <p class="buttons">
          <button type="button" onClick={confirm(false)}>
            Cancel
          </button>
          <button
            type="button"
            class={isDangerous ? "danger" : "primary"}
            onClick={() => void act()}
          >
            {label}
          </button>
        </p>
      </dialog>
    </span>
  );
}
