/**
 * Like `AbortSignal.timeout`, for a signal that is combined more than once. If a combination has one of Node.js's own
 * timeouts, and is passed to `AbortSignal.any` again, Node.js 24 holds it until somebody sees it abort, which may be never.
 */
export function timeoutSignal(delayMs: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(abort, delayMs, controller).unref();
  return controller.signal;
}

function abort(controller: AbortController): void {
  controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
}
