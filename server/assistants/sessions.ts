/** The conversations of one window, as its hooks report them. */

import { evictOldest } from '../../protocol/collections/bounded.ts';
import type { HookInput } from './adapters/adapter.ts';

export interface Session {
  /** What identifies the session to its assistant. */
  readonly input: HookInput;
  /** `paused` is before the first turn, and after the user has interrupted one. */
  state: 'paused' | 'busy' | 'idle';
  seenAtMs: number;
  /** Whether a person approves the assistant's commands and edits. It is false until a hook has shown that. */
  asksPerson: boolean;
  /** A peer has started the current turn. */
  isWoken: boolean;
  /** Reminders of mail since the user's last prompt or the last wake. */
  mailReminderCount: number;
  /** Ends the hook that waits to wake the session. */
  release?: ((message: string | undefined) => void) | undefined;
  /** The keys of what the session has been told. */
  readonly told: Set<string>;
  /** The texts with which ampmesh has started turns. They come back as prompts. */
  readonly ownPrompts: Set<string>;
  /** Lines for the next hook that can add context. */
  readonly pending: string[];
  /** Commands that have failed, each with the id of the note that was suggested for it. */
  readonly failures: Map<string, string | undefined>;
}

export type Sessions = ReturnType<typeof createSessions>;

export const sessionsMax = 64;
const rememberedMax = 4_096;

/** Without this limit, a stream of mail could keep a turn going for ever, without being charged as a wake. */
const mailRemindersMax = 16;

export const takesMail = (session: Session) => session.mailReminderCount < mailRemindersMax;

export const sessionIdOf = (input: HookInput) => input.session_id ?? input.conversation_id ?? '';

export function createSessions() {
  const all = new Map<string, Session>();
  let current: Session | undefined;

  return {
    /** The session that gets the mail: the one to which the user wrote last. */
    current: () => current,
    select(session: Session): void {
      if (current !== session) current?.release?.(undefined);
      current = session;
    },
    open(input: HookInput): Session {
      const id = sessionIdOf(input);
      const session = all.get(id) ?? createSession(input);
      all.delete(id);
      all.set(id, session);
      evictOldest(all, sessionsMax);

      for (const kept of [session.told, session.ownPrompts, session.failures]) {
        evictOldest(kept, rememberedMax);
      }
      session.seenAtMs = Date.now();
      if (input.agent_id === undefined) current ??= session;
      return session;
    },
  };
}

/** Records the keys, and returns whether one of them is new to the session. */
export function markTold({ told }: Session, ...keys: readonly string[]): boolean {
  const countBefore = told.size;
  for (const key of keys) told.add(key);
  return told.size > countBefore;
}

function createSession({ session_id, transcript_path }: HookInput): Session {
  return {
    input: { session_id, transcript_path, tool_input: {} },
    state: 'paused',
    seenAtMs: 0,
    asksPerson: false,
    isWoken: false,
    mailReminderCount: 0,
    told: new Set(),
    ownPrompts: new Set(),
    pending: [],
    failures: new Map(),
  };
}
