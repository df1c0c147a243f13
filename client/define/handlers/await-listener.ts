/** Waits for a program's `onPart` or `onUsage`, which no deadline limits. */
import { waitFor } from '../../connection/index.ts';

/** A listener also runs after a cancellation, for example to store the bill. It gets this long to end. */
const graceMs = 1_000;

/** @throws the reason of `signal`, if the listener has not ended shortly after it */
export function awaitListener(running: unknown, signal: AbortSignal | undefined): Promise<unknown> {
  return waitFor<unknown>({}, (resolve, reject) => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const giveUpSoon = () => {
      timer = setTimeout(reject, graceMs, signal?.reason);
    };

    Promise.resolve(running).then(resolve, reject);
    if (signal?.aborted) giveUpSoon();
    else signal?.addEventListener('abort', giveUpSoon);
    return [() => clearTimeout(timer), () => signal?.removeEventListener('abort', giveUpSoon)];
  });
}
