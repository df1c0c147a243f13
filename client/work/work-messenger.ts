/** Speaks and hears about work as one agent, in a coalition's space or outside of any. */
import type { Did, MessageId } from '../../protocol/brand.ts';
import {
  type IncomingWork,
  type OutgoingWork,
  readWork,
  type WorkBodies,
  type WorkType,
  writeWork,
} from '../../protocol/work/index.ts';
import { type Agent, type Delivered, makeId } from '../connection/index.ts';

/** A machine's wish to say something. */
type SendEffect = {
  [Type in WorkType]: {
    readonly type: `send-${Type}`;
    readonly to: Did | readonly Did[];
    readonly body: WorkBodies[Type];
  };
}[WorkType];

/** A word as a machine takes it in. */
export type HeardInput<Type extends WorkType> = {
  [One in Type]: {
    readonly type: `${One}-received`;
    readonly atMs: number;
    readonly from: Did;
    readonly body: WorkBodies[One];
  };
}[Type];

export interface VoiceInit {
  readonly space?: MessageId;
  readonly policy?: Readonly<Record<string, unknown>> | undefined;
  /** Hears what this agent says to itself: no node is asked to carry it. */
  readonly onOwn?: ((word: IncomingWork) => void) | undefined;
  /** The skills that bids answer to. */
  readonly called?: readonly string[];
}

export interface Voice {
  /** What cannot be said is a dead letter at the node: leases and deadlines decide here. `index` is a partial's. */
  say(to: Did | readonly Did[], saying: OutgoingWork, index?: number): void;
  perform(effect: SendEffect): void;
  /** A message as a word about work in this space; `undefined` for all other talk. */
  hear(message: Delivered): IncomingWork | undefined;
}

/** Judgement: longer than a lease that anybody would choose for work among machines. */
const beatTtlMs = 30_000;

export function createVoice(agent: Agent, { space, policy, called, onOwn }: VoiceInit = {}): Voice {
  const brief = new Set<Did>();
  let invitation: MessageId | undefined;

  function say(to: Did | readonly Did[], saying: OutgoingWork, index = 0): void {
    for (const one of typeof to === 'string' ? [to] : to) {
      if (one === agent.did && onOwn !== undefined) {
        const head = { id: makeId(), from: agent.did, space, isPlain: false, takesBrief: true };
        queueMicrotask(() => onOwn({ ...saying, ...head }));
        continue;
      }
      const facts = { isBrief: brief.has(one), index, policy, ...(invitation && { invitation }) };
      const message = { ...writeWork(saying, facts), to: one, ...(space && { space }) };
      // In a team a heartbeat that is late is worth nothing: nobody keeps it.
      const isBeat = saying.type === 'progress' && space !== undefined;
      const sent = isBeat ? agent.sendUnkept({ ...message, ttlMs: beatTtlMs }) : agent.send(message);
      sent.catch(() => undefined);
    }
  }

  return {
    say,
    perform: ({ type, to, body }) => say(to, { type: type.slice('send-'.length), body } as OutgoingWork),
    hear(message) {
      // Within a team everything is said to somebody, but for its end.
      const isOurs =
        message.space === space && (typeof message.to === 'string' || message.type === 'dissolve');
      if (space !== undefined && !isOurs) return undefined;
      const word = readWork(message, called);
      if (word?.takesBrief === true) brief.add(word.from);
      if (word?.type === 'invite' && word.from === word.body.asker) invitation = word.id;
      return word;
    },
  };
}

/** The word for a machine that listens to these types. */
export function toInput<Type extends WorkType>(
  word: IncomingWork,
  types: readonly Type[],
): HeardInput<Type> | undefined {
  const { type, from, body } = word;
  if (!types.some((one) => one === type)) return undefined;
  return { type: `${type}-received`, from, body, atMs: Date.now() } as HeardInput<Type>;
}
