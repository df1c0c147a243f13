/** A folder's rule and its access log in words, for the command line and the web UI. */
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import type { DocumentAccess } from './passage.ts';

export interface SharedFolderAccess {
  /** The owner's name. */
  readonly name: string;
  readonly rule: AudienceRule;
  /** The newest last. */
  readonly entries: readonly DocumentAccess[];
  /** Earlier entries match too. */
  readonly hasMore: boolean;
  /** The number of lines that could not be read, such as a line that a crash cut off. */
  readonly damagedCount: number;
}

export function describeRule({ audience, readers = [], allowsHosted, admitsTeam }: AudienceRule): string {
  if (audience === undefined) return 'is open to the whole mesh';
  if (admitsTeam) {
    const hosts = [...readers, 'the team’s servers'].join(', ');
    const hosted = allowsHosted === false ? 'may not read it' : 'may read it';
    const condition = allowsHosted === undefined ? ' once "ampmesh access hosted" has admitted them' : '';
    return `is shared with ${audience.join(', ') || 'nobody'}. You can use it too. Its data reaches only ${hosts}, your machines and theirs. Hosted models and assistants ${hosted}${condition}`;
  }
  const runners = ['you', 'the person who asks', ...readers].join(' or ');
  const hosted = allowsHosted === false ? ', unless their model is hosted' : '';
  return `is shared with ${audience.join(', ') || 'nobody'}. LLM agents may read it if they are run by ${runners}${hosted}`;
}

/** The searches of one question follow each other within `searchMs`. Its team starts within `teamMs`. */
const gapsMax = { searchMs: 2_000, teamMs: 600_000 };

/** Groups the entries by question: its searches, the admission of its team, and that team's requests. The newest is last. */
export function groupAccess(entries: readonly DocumentAccess[]): DocumentAccess[][] {
  const groups: DocumentAccess[][] = [];
  const byJob = new Map<string, DocumentAccess[]>();
  /** By requester: its latest question, until a job continues it. */
  const waiting = new Map<string, DocumentAccess[]>();
  for (const entry of entries) {
    const { requester, job, action, at } = entry;
    const isOfTeam = job !== undefined || action === 'admit' || action === 'answer';
    const latest = waiting.get(requester);
    const gapMaxMs = gapsMax[isOfTeam ? 'teamMs' : 'searchMs'];
    const sinceLatestMs = at - (latest?.at(-1)?.at ?? -Infinity);
    const isNear = latest?.at(-1)?.refusal === entry.refusal && sinceLatestMs <= gapMaxMs;
    const group = byJob.get(`${requester} ${job}`) ?? (isNear ? latest! : []);
    if (group.length === 0) groups.push(group);
    group.push(entry);
    if (job === undefined) waiting.set(requester, group);
    else byJob.set(`${requester} ${job}`, group);
    if (job !== undefined && group === latest) waiting.delete(requester);
  }
  return groups;
}

export const accessColumns = ['When', 'Who', 'Files sent', 'LLM agents admitted'] as const;

/** One row of `accessColumns` for each question. */
export function describeAccess(entries: readonly DocumentAccess[], showTime: (atMs: number) => string) {
  return groupAccess(entries).map((group) => {
    const { at, requester, requesterName = 'an agent', machine } = group[0]!;
    const person = group.find((access) => access.person !== undefined)?.person;
    const byFile = Map.groupBy(
      group.flatMap(({ files }) => files),
      ({ file }) => file,
    );
    const sent = [...byFile].map(([file, all]) => {
      const pages = [...new Set(all.flatMap((document) => document.pages))].sort((a, b) => a - b);
      return pages.length === 0 ? file : `${file} (p. ${pages.join(', ')})`;
    });
    const refusals = group.flatMap(({ refusal }) => (refusal === undefined ? [] : `refused: ${refusal}`));
    const readers = group
      .flatMap(({ readers = [], refusal }) => (refusal === undefined ? readers : []))
      .map(({ agent, agentName = `…${agent.slice(-8)}`, person: runner }) =>
        runner === undefined ? agentName : `${agentName} (run by ${runner})`,
      );
    return [
      showTime(at),
      // Anybody can call an agent "dana", so that name must not look like a person's.
      person ??
        `${machine ? `the machine ${machine}` : 'no person’s token'} (agent "${requesterName}", …${requester.slice(-8)})`,
      [...sent, ...new Set(refusals)].join(', ') || 'nothing',
      [...new Set(readers)].join(', '),
    ];
  });
}
