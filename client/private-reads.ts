/** Lets the modules below `define` say that the running handler gets data which may be private. */

let listener: (() => void) | undefined;

/** The listener runs in the context of the handler, whichever agent of the process that reads with. */
export function onPrivateRead(given: () => void): void {
  listener = given;
}

export function notePrivateRead(): void {
  listener?.();
}
