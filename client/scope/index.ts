/**
 * The signal, the deadline, the trace and the account of the running handler, which all its awaited work inherits.
 *
 * @example
 * const scope = readWorkScope();
 * const endsAt = Math.min(Date.now() + timeoutMs, deadlineIn(scope));
 */
export { toPlainSignal } from './plain-signal.ts';
export {
  deadlineIn,
  endScope,
  hasAmbientScope,
  neverAborted,
  openWorkScope,
  peekWorkScope,
  readWorkScope,
  runForPayer,
  runInWorkScope,
  signalIn,
  type WorkLife,
  type WorkScope,
  type WorkTerms,
} from './scope.ts';
