/** One job's access to all sources. It remembers who answered, who did not, and which owners are private. */

import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import type { Checked } from '../../../protocol/job/brief.ts';
import type { PrivateOwner } from '../../../protocol/privacy/index.ts';
import type { SourceRequest, TimeWindow } from '../../../protocol/sources/index.ts';
import type { SearchResult } from '../../documents/client/index.ts';
import { openAnnouncementSource } from '../client/announcement-source.ts';
import { openGraphSource } from '../client/graph-source.ts';
import {
  askSource,
  fanOut,
  foldPeers,
  idOf,
  listSources,
  nodeOf,
  type Source,
  type SourceAccess,
  type SourceAnswer,
} from '../client/index.ts';
import { JobCoverage } from './job-coverage.ts';

export type JobSources = Awaited<ReturnType<typeof openSources>>;

/** Folders without records that one lookup reaches, the most promising first. A search reaches as many. */
const foldersMax = 64;

/** @throws AmpError AMP-1502 if `access.owners` names an unknown owner */
export async function openSources(agent: Agent, access: SourceAccess, window: TimeWindow, isGuest: boolean) {
  const listed = await listSources(agent, access, isGuest);
  const { true: withRecords = [], false: folders = [] } = Object.groupBy(
    listed.sources,
    (one) => `${one.hasRecords === true}`,
  );
  const reachable = new Set([...withRecords, ...folders.slice(0, foldersMax)]);
  const isWholeMesh = !isGuest && (access.on ?? access.owners ?? access.among) === undefined;
  const askGraph = isWholeMesh ? openGraphSource(agent) : undefined;
  const announcements = isWholeMesh ? openAnnouncementSource(agent) : undefined;

  const privateOwners = new Map<string, PrivateOwner>();
  const coverage = new JobCoverage(listed.unanswered, listed.gap);
  const noteFailure = (name: string, reason: string) => coverage.noteFailure({ name, reason });

  function noteUnannounced(error: unknown): [] {
    noteFailure('The list of assistants', reasonOf(error));
    return [];
  }

  async function askOne(source: Source, request: SourceRequest): Promise<SourceAnswer | undefined> {
    const reply = await askSource(agent, source, request, access);
    if (reply !== undefined && 'records' in reply) return reply;
    // A late source would delay every further round too.
    reachable.delete(source);
    // A private owner's error may name its files.
    const isPrivate = 'agent' in source && source.isRestricted;
    if (reply !== undefined)
      coverage.noteFailure({ ...reply, ...(isPrivate && { reason: 'it did not answer' }) });
    return undefined;
  }

  async function askAll(sources: readonly Source[], request: SourceRequest): Promise<SourceAnswer[]> {
    const replies = await fanOut(sources, nodeOf, (source) => askOne(source, request));
    return foldPeers(replies.filter((reply) => reply !== undefined));
  }

  /** With `only`, the request goes to that owner alone. */
  async function ask(wanted: Omit<SourceRequest, keyof TimeWindow>, only?: string, isForRecords = false) {
    const request = { ...wanted, ...window };
    const isForAll = request.kind === 'lookup' && !isForRecords;
    const chosen = [...reachable]
      .filter((source) => source.hasRecords || isForAll)
      .filter((source) => only === undefined || ('agent' in source && source.agent === only));
    const asked: Promise<SourceAnswer[] | SourceAnswer | undefined>[] = [askAll(chosen, request)];
    if (request.kind === 'lookup' && only === undefined && askGraph !== undefined)
      asked.push(
        askGraph(request).catch((error) => void noteFailure('The knowledge graph', reasonOf(error))),
      );
    if (isForAll && folders.length > foldersMax)
      noteFailure(`Each of ${folders.length - foldersMax} folders`, `a lookup reaches ${foldersMax} folders`);

    const announced =
      isForAll && only === undefined ? announcements?.lookUp(request).catch(noteUnannounced) : undefined;
    const replies = (await Promise.all([...asked, announced])).flat().filter((reply) => reply !== undefined);
    for (const reply of replies) {
      coverage.noteAnswer(reply);
      if (reply.privateOwner !== undefined) notePrivate(reply.privateOwner);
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
      const open = [...reachable].filter(
        (source) => 'agent' in source && !source.isRestricted && !source.hasOnlyRecords,
      );
      const replies = await askAll(open, { kind: 'lookup', identifiers, skipsRecords: true });
      return replies.filter(({ privateOwner }) => privateOwner === undefined);
    },
    listAnnouncements: async () => (await announcements?.list().catch(noteUnannounced)) ?? [],
    isPrivate,
    /** Every search whose passages become facts must pass through here first. */
    noteSearch(result: SearchResult): void {
      for (const owner of result.privateOwners ?? []) notePrivate(owner);
      const failures = new Map(result.unanswered.map((one) => [one.agent as string, one]));
      for (const source of reachable) {
        const failure = failures.get(idOf(source));
        if (failure === undefined) continue;
        reachable.delete(source);
        coverage.noteFailure({ ...failure, placement: source.placement });
      }
    },
    /** The private owners of these facts. */
    listPrivateOwners: (facts: readonly { readonly owner?: string | undefined }[]) =>
      [...privateOwners.values()].filter((one) => facts.some(({ owner }) => owner === one.agent)),
    /** A private owner's notices name its files, so they are shown only if it is among `inJob`. */
    describe(inJob: readonly PrivateOwner[]): Omit<Checked, 'dropped'> {
      const included = new Set<string | undefined>(inJob.map((one) => one.agent));
      const checked = coverage.describe((source) => !isPrivate(source) || included.has(source.owner));
      return { ...checked, hasRecords: withRecords.length > 0 };
    },
  };
}
