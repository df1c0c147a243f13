/** One job's access to all sources. It remembers who answered, who did not, and which owners are private. */

import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/fence.ts';
import type { Checked } from '../../../protocol/job/brief.ts';
import type { PrivateOwner } from '../../../protocol/privacy/index.ts';
import { lacksData, type SourceRequest, type TimeWindow } from '../../../protocol/sources/index.ts';
import type { SearchResult } from '../../documents/client/index.ts';
import { openAnnouncementSource } from '../client/announcement-source.ts';
import { openGraphSource } from '../client/graph-source.ts';
import {
  askSource,
  listSources,
  type Source,
  type SourceAccess,
  type SourceAnswer,
} from '../client/index.ts';

export type JobSources = Awaited<ReturnType<typeof openSources>>;

/** Folders without records that one lookup reaches, the most promising first. A search reaches as many. */
const foldersMax = 64;
const listedMax = 32;

/** @throws AmpError AMP-1502 if `access.owners` names an unknown owner */
export async function openSources(agent: Agent, access: SourceAccess, window: TimeWindow, isGuest: boolean) {
  const listed = await listSources(agent, access, isGuest);
  const { true: withRecords = [], false: folders = [] } = Object.groupBy(
    listed.sources,
    (one) => `${one.hasRecords === true}`,
  );
  const reachable = new Set([...withRecords, ...folders.slice(0, foldersMax)]);
  const isWholeMesh = !isGuest && (access.owners ?? access.among) === undefined;
  const askGraph = isWholeMesh ? openGraphSource(agent) : undefined;
  const announcements = isWholeMesh ? openAnnouncementSource(agent) : undefined;

  const privateOwners = new Map<string, PrivateOwner>();
  const answers = new Map<string, { readonly owner: string | undefined; readonly notices: Set<string> }>();
  const gaps = new Set<string>();
  const unanswered = new Map(listed.unanswered.map(({ name, reason }) => [name, reason]));

  function noteUnannounced(error: unknown): [] {
    unanswered.set('The list of assistants', reasonOf(error));
    return [];
  }

  async function askOne(source: Source, request: SourceRequest): Promise<SourceAnswer | undefined> {
    const reply = await askSource(agent, source, request, access);
    if (reply !== undefined && 'records' in reply) return reply;
    // A late source would delay every further round too.
    reachable.delete(source);
    // A private owner's error may name its files.
    const isPrivate = 'agent' in source && source.isRestricted;
    if (reply !== undefined) unanswered.set(reply.name, isPrivate ? 'it did not answer' : reply.reason);
    return undefined;
  }

  /** With `only`, the request goes to that owner alone. */
  async function ask(wanted: Omit<SourceRequest, keyof TimeWindow>, only?: string, isForRecords = false) {
    const request = { ...wanted, ...window };
    const isForAll = request.kind === 'lookup' && !isForRecords;
    const asked = [...reachable]
      .filter((source) => source.hasRecords || isForAll)
      .filter((source) => only === undefined || ('agent' in source && source.agent === only))
      .map((source) => askOne(source, request));
    if (request.kind === 'lookup' && only === undefined && askGraph !== undefined)
      asked.push(
        askGraph(request).catch((error) => void unanswered.set('The knowledge graph', reasonOf(error))),
      );
    if (isForAll && folders.length > foldersMax)
      unanswered.set(
        `Each of ${folders.length - foldersMax} folders`,
        `a lookup reaches ${foldersMax} folders`,
      );

    const announced =
      isForAll && only === undefined ? announcements?.lookUp(request).catch(noteUnannounced) : undefined;
    const replies = (await Promise.all([...asked, announced])).flat().filter((reply) => reply !== undefined);
    for (const { name, owner, privateOwner, notices, coverage } of replies) {
      const lacking = coverage?.gaps.filter(lacksData).map(({ text }) => text) ?? notices;
      for (const notice of lacking) gaps.add(toLine(name, notice));
      answers.set(name, { owner, notices: new Set([...(answers.get(name)?.notices ?? []), ...notices]) });
      if (privateOwner !== undefined) notePrivate(privateOwner);
    }
    return replies;
  }

  /** The first epoch counts, so that a change during the job outdates it. */
  function notePrivate({ agent: did, epoch }: PrivateOwner): void {
    if (!privateOwners.has(did)) privateOwners.set(did, { agent: did, epoch });
  }

  const isPrivate = ({ owner }: { readonly owner?: string | undefined }) => privateOwners.has(owner ?? '');

  return {
    agent,
    access,
    window,
    isEmpty: listed.sources.length === 0,
    hasRecords: withRecords.length > 0,
    ask,
    /** Looks words up in the documents of the open folders, without reading their records. */
    async askOpenDocuments(identifiers: string[]): Promise<SourceAnswer[]> {
      const open = [...reachable].filter((source) => 'agent' in source && !source.isRestricted);
      const replies = await Promise.all(
        open.map((source) => askOne(source, { kind: 'lookup', identifiers, skipsRecords: true })),
      );
      return replies.flatMap((reply) =>
        reply === undefined || reply.privateOwner !== undefined ? [] : reply,
      );
    },
    listAnnouncements: async () => (await announcements?.list().catch(noteUnannounced)) ?? [],
    isPrivate,
    /** Every search whose passages become facts must pass through here first. */
    noteSearch(result: SearchResult): void {
      for (const owner of result.privateOwners ?? []) notePrivate(owner);
      for (const source of reachable) {
        const failure = result.unanswered.find((one) => 'agent' in source && one.agent === source.agent);
        if (failure === undefined) continue;
        reachable.delete(source);
        unanswered.set(failure.name, failure.reason);
      }
    },
    /** The private owners of these facts. */
    listPrivateOwners: (facts: readonly { readonly owner?: string | undefined }[]) =>
      [...privateOwners.values()].filter((one) => facts.some(({ owner }) => owner === one.agent)),
    /** A private owner's notices name its files, so they are shown only if it is among `inJob`. */
    describe(inJob: readonly PrivateOwner[]): Omit<Checked, 'dropped'> {
      const notices = [...answers].flatMap(([name, answer]) => {
        const isShown = !isPrivate(answer) || inJob.some((one) => one.agent === answer.owner);
        return isShown ? [...answer.notices].map((notice) => toLine(name, notice)) : [];
      });
      const failures = [...unanswered].map(
        ([name, reason]) => `${name} was not searched: ${oneLine(reason, 200).replace(/\.$/, '')}.`,
      );
      return {
        answered: limitLines([...answers.keys()].sort()),
        unanswered: limitLines(failures),
        notices: limitLines(notices),
        gaps: limitLines(notices.filter((line) => gaps.has(line))),
        hasRecords: withRecords.length > 0,
      };
    },
  };
}

const toLine = (name: string, notice: string) => oneLine(`${name}: ${notice}`, 500);

/** The first lines, and one that counts the rest. */
export function limitLines(lines: readonly string[], countMax = listedMax): string[] {
  const shown = lines.slice(0, countMax).map((line) => oneLine(line, 500));
  return lines.length > countMax ? [...shown, `and ${lines.length - countMax} more`] : shown;
}
