/**
 * Makes a program's signal safe to combine repeatedly. If a combination has an `AbortSignal.timeout`, and is passed to
 * `AbortSignal.any` again, Node.js 24 holds it until somebody sees it abort, which may be never.
 */
const followers = new WeakMap<AbortSignal, AbortSignal>();

/** Returns a signal that aborts with the given one, and that Node.js does not take for a timeout. */
export function toPlainSignal(given: AbortSignal): AbortSignal {
  if (given.aborted || !isTimeout(given)) return given;

  if (!followers.has(given)) {
    const follower = new AbortController();
    given.addEventListener('abort', () => follower.abort(given.reason), { once: true });
    followers.set(given, follower.signal);
  }
  return followers.get(given)!;
}

/** A listener on any other combination could keep it alive. Browsers have no such mark, and no such leak. */
function isTimeout(signal: AbortSignal): boolean {
  return Object.getOwnPropertySymbols(signal).some(({ description }) => description === 'kTimeout');
}
