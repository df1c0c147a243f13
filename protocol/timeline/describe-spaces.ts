/** Describes the members and messages of a space, such as that of a job. */
import { cutText } from '../text/cut-text.ts';
import { type LoggedEvent, nameIn, type Sentence } from './entry.ts';
import { createRecentMap } from './recent-map.ts';

interface Space {
  version: number;
  /** The members that have not been shown. They wait for the first message, because a vote's space has none. */
  readonly joined: string[];
  hasMessages?: boolean;
  /** The last known holder of the coordinator lease. */
  coordinator?: string;
  /** The first statement of the goal. Its sender is the requester. */
  goal?: { readonly from: unknown; readonly excerpt: unknown };
}

const verbs: Readonly<Record<string, string>> = {
  broadcast: 'states the goal',
  proposal: 'proposes',
  build_on: 'builds on it',
  concern: 'raises a concern',
  question: 'asks',
  answer: 'answers',
  revise: 'revises',
  review: 'reviews',
  dissolve: 'ends the job',
  leave: 'leaves',
};
const excerptMax = 90;

export function createSpaceDescriber(): (event: LoggedEvent) => readonly Sentence[] {
  const spaces = createRecentMap<Space>();
  /** By message id. */
  const authors = createRecentMap<string>();

  function describeMembers(event: LoggedEvent, space: Space): readonly Sentence[] {
    if (Number(event.version) <= space.version) return [];
    space.version = Number(event.version);
    space.joined.push(...(event.added as readonly string[]).map((did) => nameIn(event, did)));
    return space.hasMessages ? takeJoined(space) : [];
  }

  function describeMessage(event: LoggedEvent, space: Space): readonly Sentence[] {
    const type = String(event.type);
    const isOfVote = type === 'ballot' || type === 'decided' || (type === 'dissolve' && !space.hasMessages);
    if (isOfVote || event.isVoteOnly === true || event.isFormCheck === true || authors.has(event.message)) {
      return [];
    }

    const isOfRequester = space.goal !== undefined && space.goal.from === event.from;
    const isRelayed = isOfRequester && event.postedFor !== undefined;
    const sender = String(event.name ?? nameIn(event, event.from));
    const who = isRelayed ? nameIn(event, event.postedFor) : sender;
    authors.set(event.message, who);
    space.hasMessages = true;
    if (type === 'progress') return [...takeJoined(space), ...describeNote(event, sender, space)];

    if (type === 'broadcast') {
      // The requester posts the goal again whenever it adds a part.
      if (isOfRequester && space.goal?.excerpt === event.excerpt) return [];
      space.goal ??= { from: event.from, excerpt: event.excerpt };
    }

    const causes = [event.references, event.parent].flat().flatMap((id) => authors.get(id) ?? []);
    const others = [...new Set(causes)].filter((name) => name !== who);
    const detail = `${others.length > 0 ? `on ${others.join(', ')}:` : ''} ${excerptOf(event)}`.trim();
    // Only the sender has signed the message, so the line always names the sender.
    const what = `${verbs[type] ?? type}${isRelayed ? `, as reported by ${sender}` : ''}`;
    return [...takeJoined(space), { kind: 'message', who, what, detail }];
  }

  return (event) => {
    const space = spaces.get(event.space) ?? { version: -1, joined: [] };
    spaces.set(event.space, space);
    return event.kind === 'members' ? describeMembers(event, space) : describeMessage(event, space);
  };
}

function takeJoined({ joined }: Space): readonly Sentence[] {
  if (joined.length === 0) return [];
  return [{ kind: 'routine', who: 'team', what: 'grows', detail: joined.splice(0).join(', ') }];
}

/** Describes status notes about coordination: who holds the lease, and which requirements it closed. */
function describeNote({ excerpt = '' }: LoggedEvent, who: string, space: Space): readonly Sentence[] {
  const note = String(excerpt);
  if (note.includes('"closing":')) {
    return [{ kind: 'message', who, what: 'drops unclaimed work', detail: cutText(note, excerptMax) }];
  }

  const forMs = Number(/"about":\["coordinate"\].*?"forMs":(\d+)/.exec(note)?.[1] ?? 0);
  if (forMs === 0 || space.coordinator === who) return [];
  space.coordinator = who;
  return [{ kind: 'message', who, what: 'coordinates', detail: 'it has the most context' }];
}

function excerptOf({ excerpt }: LoggedEvent): string {
  if (typeof excerpt !== 'string') return '';
  const title = /"title":"([^"]{1,80})/.exec(excerpt)?.[1];
  return cutText((title ?? excerpt).replaceAll(/\s+/g, ' '), excerptMax);
}
