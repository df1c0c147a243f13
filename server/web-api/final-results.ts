/** Lets the page take a provisional result with one request, and the final one with a second. */
import { randomUUID } from 'node:crypto';
import { AmpError } from '../../protocol/errors.ts';

interface RunningOperation {
  readonly final: Promise<unknown>;
  readonly stop: AbortController;
  readonly expiry: NodeJS.Timeout;
}

type Operate = (signal: AbortSignal, onProvisional: (result: object) => void) => Promise<unknown>;

/** The page asks for the final result at once. */
const unclaimedMs = 10_000;
/** By the viewer's DID and an id. */
const running = new Map<string, RunningOperation>();

/** Resolves with the final result, or with a provisional one that has a `finalId`. */
export async function takeFirstResult(
  viewer: string,
  signal: AbortSignal,
  operate: Operate,
): Promise<unknown> {
  signal.throwIfAborted();
  const stop = new AbortController();
  const abort = () => stop.abort(signal.reason);
  signal.addEventListener('abort', abort);

  const provisional = Promise.withResolvers<object>();
  const final = operate(stop.signal, (result) => {
    const finalId = randomUUID();
    const key = `${viewer} ${finalId}`;
    const expiry = setTimeout(() => running.delete(key) && stop.abort(), unclaimedMs).unref();
    running.set(key, { final, stop, expiry });
    provisional.resolve({ ...result, finalId });
  });
  return Promise.race([final, provisional.promise]).finally(() => signal.removeEventListener('abort', abort));
}

export function takeFinalResult(viewer: string, signal: AbortSignal, finalId: string): Promise<unknown> {
  const key = `${viewer} ${finalId}`;
  const operation = running.get(key);
  if (operation === undefined) throw new AmpError('AMP-1502', 'The request has expired. Run it again.');

  running.delete(key);
  clearTimeout(operation.expiry);
  signal.addEventListener('abort', () => operation.stop.abort(signal.reason));
  return operation.final;
}
