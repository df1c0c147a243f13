/** One direction of a connection. What is sent in one instant arrives in one event, which halves the events of a call. */

export type Line = (action: () => void) => void;

/** @param carry runs its callback in the receiver's process, in the order of the calls */
export function createLine(nowMs: () => number, carry: (arrive: () => void) => void): Line {
  let open: { readonly atMs: number; readonly actions: (() => void)[] } | undefined;

  return (action) => {
    if (open?.atMs === nowMs()) return void open.actions.push(action);

    const packet = { atMs: nowMs(), actions: [action] };
    open = packet;
    carry(() => {
      if (open === packet) open = undefined;
      for (const arrived of packet.actions) arrived();
    });
  };
}
