/** The options with which a caller names its end user and listens to nested work. */
import type { RunEvent, UserQuestion } from '../../request/index.ts';
import type { Schema } from '../skills/schema.ts';

export interface RequestOptions {
  /** An opaque id of the end user, for all nested calls and parts. Skills with `usersFrom` read it. */
  readonly user?: string;
  /** Gets the AG-UI events of all nested work: its agents, and their texts and tool calls. They are provisional. */
  readonly onEvent?: (event: RunEvent) => unknown;
  /** Answers `askUser` of all nested work, or declines with `undefined`. Default timeouts wait for it, up to an hour. */
  readonly onQuestion?: (question: UserQuestion) => unknown;
}

export interface AskUserInit<S extends Schema | undefined = Schema | undefined> {
  /** @default a text */
  readonly schema?: S;
  readonly timeoutMs?: number | undefined;
}
