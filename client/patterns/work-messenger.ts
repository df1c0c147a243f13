/** Sends and parses one agent's work protocol messages, inside or outside a coalition's space. */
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
import type { AnnouncedSkills } from './announced-skills.ts';

/** A state machine's effect that sends a message. */
type SendEffect = {
  [Type in WorkType]: {
    readonly type: `send-${Type}`;
    readonly to: Did | readonly Did[];
    readonly body: WorkBodies[Type];
  };
}[WorkType];

/** A received message as a state machine input. */
export type ReceivedInput<Type extends WorkType> = {
  [One in Type]: {
    readonly type: `${One}-received`;
    readonly atMs: number;
    readonly from: Did;
    readonly body: WorkBodies[One];
  };
}[Type];

export interface MessengerInit {
  readonly space?: MessageId;
  readonly policy?: Readonly<Record<string, unknown>> | undefined;
  /** Receives the messages that this agent sends to itself, which bypass the node. */
  readonly onOwn?: ((word: IncomingWork) => void) | undefined;
  /** Returns further fields for the `ext` of a message. */
  readonly extOf?: (outgoing: OutgoingWork) => object | undefined;
  /** The skills that bids answer to. */
  readonly called?: readonly string[];
  /** @default every agent has announced all of them */
  readonly announced?: AnnouncedSkills | undefined;
}

export interface WorkMessenger {
  /**
   * Sends a message and ignores failures, which leases and deadlines cover. `index` is the sequence number of a partial
   * result.
   */
  say(to: Did | readonly Did[], saying: OutgoingWork, index?: number): void;
  perform(effect: SendEffect): void;
  /** Parses a work message of this space. Returns `undefined` for any other message. */
  hear(message: Delivered): IncomingWork | undefined;
}

/** Time to live of a heartbeat, longer than any practical lease. */
const beatTtlMs = 30_000;

export function createMessenger(
  agent: Agent,
  { space, policy, called, announced, onOwn, extOf }: MessengerInit = {},
): WorkMessenger {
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
      const draft = writeWork(saying, facts);
      const ext = extOf?.(saying);
      const message = {
        ...draft,
        to: one,
        ...(space && { space }),
        ...(ext && { ext: { ...draft.ext, ...ext } }),
      };
      // Team heartbeats are not stored, because a late one is useless.
      const isBeat = saying.type === 'progress' && space !== undefined;
      const sent = isBeat ? agent.sendUnkept({ ...message, ttlMs: beatTtlMs }) : agent.send(message);
      sent.catch(() => undefined);
    }
  }

  return {
    say,
    perform: ({ type, to, body }) => say(to, { type: type.slice('send-'.length), body } as OutgoingWork),
    hear(message) {
      // In a team, all work messages except `dissolve` are addressed to one agent.
      const isOurs =
        message.space === space && (typeof message.to === 'string' || message.type === 'dissolve');
      if (space !== undefined && !isOurs) return undefined;
      const word = readWork(message, called, announced && (announced[message.from] ?? []));
      if (word?.takesBrief === true) brief.add(word.from);
      if (word?.type === 'invite' && word.from === word.body.asker) invitation = word.id;
      return word;
    },
  };
}

/** Converts a message to a state machine input if it has one of these types. */
export function toInput<Type extends WorkType>(
  word: IncomingWork,
  types: readonly Type[],
): ReceivedInput<Type> | undefined {
  const { type, from, body } = word;
  if (!types.some((one) => one === type)) return undefined;
  return { type: `${type}-received`, from, body, atMs: Date.now() } as ReceivedInput<Type>;
}
