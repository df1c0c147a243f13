/** A chat client sends earlier answers back as plain text. This restores the labels of those from private folders. */
import { hash } from 'node:crypto';
import type { AskInit } from '../../apps/jobs/job/index.ts';
import type { AgentStore } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Turn } from '../../protocol/job/messages.ts';
import {
  isPrivateJob,
  mergeOwners,
  type PrivateOwner,
  privateOwnersOf,
} from '../../protocol/privacy/index.ts';
import type { JobListeners } from './open-jobs.ts';

const bucket = 'private-turns-1';
/** The start of an answer by which a quotation of it is recognised. A shorter answer may occur in any text. */
const openingChars = { min: 12, max: 60 };
const openingsMax = 200;

interface Opening {
  readonly text: string;
  /** The question, whose words are not private. */
  readonly query: string;
}

/** A client that stops a stream drops the pieces in transit, so its quotation can end early. It then ends its line. */
function quotes(message: string, { text, query }: Opening): boolean {
  if (message.includes(text)) return true;
  const at = message.lastIndexOf(text.slice(0, openingChars.min));
  if (at < 0) return false;
  const cut = message
    .slice(at, at + text.length)
    .split(/[\n"<]/)[0]!
    .trimEnd();
  return text.startsWith(cut) && !query.includes(cut);
}

export function openPrivateTurns(store: AgentStore) {
  const keyOf = (text: string) => hash('sha256', text.trim(), 'base64url');
  const labelOf = (text = ''): PrivateOwner[] => JSON.parse(store.load(bucket, keyOf(text)) ?? '[]');
  let openings: Opening[] = [];

  function addLabel(text: string, owners: readonly PrivateOwner[]): void {
    store.save(bucket, keyOf(text), JSON.stringify(mergeOwners([...labelOf(text), ...owners])));
  }

  /** A growing draft replaces its own shorter opening. */
  function addOpening(query: string, answer: string): void {
    const text = answer.trim().slice(0, openingChars.max).split('\n')[0]!;
    if (text.length < openingChars.min || openings.some((opening) => opening.text === text)) return;
    const others = openings.filter(
      (opening) => opening !== openings.at(-1) || opening.query !== query || !text.startsWith(opening.text),
    );
    openings = [...others, { text, query }].slice(-openingsMax);
  }

  return {
    /**
     * Labels each answer that is known by its text or, if the client has changed that, by its question.
     * @throws AmpError AMP-1502 if the user's words quote a private answer, as a client's request for a chat title does
     */
    label(query: string, conversation: readonly Turn[] = []): Turn[] {
      const broadcast = [query, ...conversation.flatMap(({ role, text }) => (role === 'user' ? text : []))];
      if (openings.some((opening) => broadcast.some((text) => quotes(text, opening)))) {
        throw new AmpError(
          'AMP-1502',
          'The message quotes an answer from a private folder, and the whole mesh could read it.',
        );
      }
      return conversation.map((turn, at) => {
        if (turn.role === 'user') return turn;
        const own = labelOf(turn.text);
        const privateOwners = own.length > 0 ? own : labelOf(conversation[at - 1]?.text);
        return privateOwners.length === 0 ? turn : { ...turn, privateOwners };
      });
    },
    remember(query: string, answer: Turn | undefined): void {
      if (answer?.privateOwners === undefined) return;
      for (const text of [query, answer.text]) addLabel(text, answer.privateOwners);
      addOpening(query, answer.text);
    },
    /** A client also keeps a draft that was stopped or replaced, so each is remembered before it is sent. */
    watch(query: string, job: JobListeners): Pick<AskInit, 'onLog' | 'onText' | 'onTextReset'> {
      let isPrivate = false;
      let text = '';
      return {
        onLog(space) {
          isPrivate = isPrivateJob(space.view());
          if (isPrivate) addLabel(query, privateOwnersOf(space.view()));
        },
        onText(piece) {
          text = (text + piece).slice(0, 2 * openingChars.max);
          if (isPrivate) addOpening(query, text);
          job.onText(piece);
        },
        onTextReset() {
          text = '';
          job.onTextReset();
        },
      };
    },
  };
}
