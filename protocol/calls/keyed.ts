/** A call with a key is a task of a state queue. Its value and its result are JSON texts of a call's payload and these fields. */
import type { CallError, FrameOf } from './frames.ts';

/** Beside the input. */
export interface KeyedHead extends Pick<FrameOf<'call'>, 'skill' | 'chooser' | 'credential'> {
  readonly name: string;
  readonly traceparent?: string | undefined;
  /** The keys, as `state/key`, whose handlers wait for this call. */
  readonly held: readonly string[];
}

/** Beside the output or the error's data. */
export interface KeyedReply {
  readonly name: string;
  readonly error?: CallError | undefined;
}
