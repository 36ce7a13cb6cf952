import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { sanitize } from "../model/sanitize.ts";
import { hrefOf, route } from "../shell/route.ts";
import { Advice } from "./text.tsx";

/** What a button does and says. */
export interface ActionProps {
  /** The name of the button. No other button on the screen may have it, so name the subject: "Retry 12 failed jobs". */
  readonly label: string;
  /** Asks for a confirmation with this text. Without it or `discards`, the action runs at once. */
  readonly question?: string | undefined;
  /** What the confirmation shows below the question, such as a list of changes. */
  readonly details?: ComponentChildren;
  /** Makes the action dangerous, and says what is lost for good: "all 1,200 entries of orders". `run` must
   * send the server the extent or the revision that this text was made from, so that nothing else is discarded. */
  readonly discards?: string | undefined;
  /** Disables the button. The text stands beside it, and gives the reason and the remedy. */
  readonly disabledBecause?: string | undefined;
  /** What the action is about, if the route does not say it, such as a typed key. A result is shown only with its subject. */
  readonly subject?: string | undefined;
  /** Inputs of the action, which stand before the button. */
  readonly children?: ComponentChildren;
}

type Action = ActionProps & { readonly run: () => Promise<unknown> };

type Progress =
  | { readonly state: "idle" | "running" }
  /** The screen goes on changing behind the dialog, so it keeps the action that the user is being asked about. */
  | { readonly state: "confirming"; readonly action: Action }
  | { readonly state: "done" | "failed"; readonly text: string };

/**
 * A button that runs an action. It shows the text that `run` resolves with, or the error, until the route or the
 * `subject` changes. A dangerous action belongs in a {@link DangerZone}.
 */
export function ActionButton(props: Action) {
  const { label, question, discards, disabledBecause, children } = props;
  const subject = `${hrefOf(route.value.screen, route.value)} ${props.subject ?? ""}`;
  // Each subject has its own signal, so an action that ends late cannot report to the next subject.
  const progress = useMemo(() => signal<Progress>({ state: "idle" }), [subject]);
  const reasonId = useId();
  const act = async ({ run }: Action): Promise<void> => {
    progress.value = { state: "running" };
    try {
      const result = await run();
      progress.value = { state: "done", text: typeof result === "string" ? result : "" };
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error);
      progress.value = { state: "failed", text };
    }
  };
  const press = (): void => {
    if (question === undefined && discards === undefined) void act(props);
    else progress.value = { state: "confirming", action: props };
  };
  const answer =
    (action: Action) =>
    (isConfirmed: boolean): void => {
      if (isConfirmed) void act(action);
      else progress.value = { state: "idle" };
    };
  const now = progress.value;
  return (
    <div class="act">
      {children}
      <button
        type="button"
        class={discards === undefined ? undefined : "danger"}
        disabled={disabledBecause !== undefined || now.state === "running"}
        aria-describedby={disabledBecause === undefined ? undefined : reasonId}
        onClick={press}
      >
        {label}
      </button>
      {disabledBecause !== undefined && (
        <span id={reasonId} class="why-disabled">
          <Advice text={disabledBecause} />
        </span>
      )}
      {discards !== undefined && disabledBecause === undefined && (
        <span class="discards">Discards {discards}.</span>
      )}
      <span role="status" class={now.state}>
        {now.state === "running" ? "…" : "text" in now && sanitize(now.text, 1_000)}
      </span>
      {now.state === "confirming" && <Confirmation {...now.action} onAnswer={answer(now.action)} />}
    </div>
  );
}

function Confirmation(props: ActionProps & { readonly onAnswer: (isConfirmed: boolean) => void }) {
  const { label, question, discards, onAnswer } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  // An ordinary effect would run a frame later, and a key pressed meanwhile would go to the page behind the dialog.
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // Both buttons close the dialog, as Escape does, so that the browser gives the focus back.
  return (
    <dialog
      ref={dialog}
      class="confirmation"
      aria-label={label}
      onClose={() => onAnswer(dialog.current?.returnValue === "yes")}
    >
      <h2>{label}?</h2>
      {question !== undefined && <p>{question}</p>}
      {props.details}
      {discards !== undefined && (
        <p class="notice error">
          This discards <strong>{discards}</strong>. It cannot be undone.
        </p>
      )}
      <p class="buttons">
        <button type="button" onClick={() => dialog.current?.close("no")}>
          Go back
        </button>
        <button
          type="button"
          class={discards === undefined ? "primary" : "danger"}
          onClick={() => dialog.current?.close("yes")}
        >
          Yes, {label.charAt(0).toLowerCase() + label.slice(1)}
        </button>
      </p>
    </dialog>
  );
}

/** The area at the end of a screen or panel that keeps dangerous actions apart from the others. */
export function DangerZone(props: {
  /** Two areas on one screen need different titles. */
  readonly title?: string;
  readonly children: ComponentChildren;
}) {
  const id = useId();
  return (
    <section class="danger-zone" aria-labelledby={id}>
      <h2 id={id}>{props.title ?? "Danger zone"}</h2>
      {props.children}
    </section>
  );
}
