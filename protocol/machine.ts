/**
 * The interface of all deterministic state machines in the mesh: an input goes in, effects come out, and there are no
 * other side effects. The I/O shell (`node/adapters` or `sim`) owns time, randomness, sockets and disk.
 */

/** The fields of every input: its type, and the time (integer Unix ms) at which the shell received it. */
export interface MachineInput {
  readonly type: string;
  readonly atMs: number;
}

/** The field of every effect: its type, named as a command ("broadcast-vote"). */
export interface MachineEffect {
  readonly type: string;
}

/**
 * A deterministic state machine.
 *
 * `step` is synchronous, and no peer input makes it throw. A late, duplicate or foreign input returns a single {@link
 * Ignored}. Effects are listed in the order in which they must happen, so a durable write precedes the message that
 * depends on it.
 */
export interface Machine<Input extends MachineInput, Effect extends MachineEffect> {
  step(input: Input): readonly Effect[];
}

/** Asks the shell for a `timer-fired` input with the same `timer` name. Setting the same timer again replaces it. */
export interface SetTimer {
  readonly type: 'set-timer';
  readonly timer: string;
  /** Absolute, integer Unix ms. */
  readonly dueAtMs: number;
}

export interface CancelTimer {
  readonly type: 'cancel-timer';
  readonly timer: string;
}

export interface TimerFired extends MachineInput {
  readonly type: 'timer-fired';
  readonly timer: string;
}

/** Reports that the input changed nothing. The reason is a stable kebab-case identifier that the runtime counts. */
export interface Ignored {
  readonly type: 'ignored';
  readonly reason: string;
}

/** Makes a value durable before any later effect of the same step is performed. `null` deletes the key. */
export interface Persist {
  readonly type: 'persist';
  readonly bucket: string;
  readonly key: string;
  readonly value: string | Uint8Array | null;
}

/** The effects that every state machine may request from its shell. */
export type ShellEffect = Persist | SetTimer | CancelTimer | Ignored;

/** Returns the effects for an input that changes nothing. */
export function ignore(reason: string): readonly Ignored[] {
  return [{ type: 'ignored', reason }];
}
