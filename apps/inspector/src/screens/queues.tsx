import { Empty, ScreenFrame } from "../parts/states.tsx";

/** The job queues. */
export function Queues() {
  return (
    <ScreenFrame title="Queues">
      <Empty title="No queues" />
    </ScreenFrame>
  );
}
