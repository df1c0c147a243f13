/** One job's access to all sources. It remembers who answered, who did not, and which owners are private. */
import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import type { Checked } from '../../../protocol/job/brief.ts';
import type { Label, PrivateOwner } from '../../../protocol/privacy/index.ts';
import type { SourceRequest, TimeWindow } from '../../../protocol/sources/index.ts';
import { checkLabel, type SearchResult, selectAdmitted } from '../../documents/client/index.ts';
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
import { hostsOf, trackLabels } from './track-labels.ts';

export type JobSources = Awaited<ReturnType<typeof openSources>>;

/** Folders without records that one lookup reaches, the most promising first. A search reaches as many. */
const foldersMax = 64;

/** @throws AmpError AMP-1502 if `access.owners` names an unknown owner */
export async function openSources(agent: Agent, access: SourceAccess, window: TimeWindow, isGuest: boolean) {
  const listed = await listSources(agent, access, isGuest);
  const { true: withRecords = [], false: folders = [] } = Object.groupBy(
    listed.sources,
    (source) => `${source.hasRecords === true}`,
  );
  const reachable = new Set([...withRecords, ...folders.slice(0, foldersMax)]);
  const isWholeMesh = !isGuest && (access.on ?? access.owners ?? access.among) === undefined;
  const askGraph = isWholeMesh ? openGraphSource(agent) : undefined;
  const announcements = isWholeMesh ? openAnnouncementSource(agent) : undefined;

  const { notePrivate, judgeNoted, isUnconfined, ...labels } = trackLabels(agent, listed.sources);
  const coverage = new JobCoverage(listed.unanswered, listed.gap, listed.copyCount);
  const heldBack = new Set<string>();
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
    // A follow-up's label is no failure of the source.
    if (reply !== undefined && (await checkLabel(agent, hostsOf(source)[0]!, access)) !== undefined) {
      return void heldBack.add(reply.name);
    }
    // A private owner's error may name its files.
    const reason = source.isRestricted && 'it did not answer';
    if (reply !== undefined) coverage.noteFailure({ ...reply, ...(reason && { reason }) });
    return undefined;
  }

  async function askAll(sources: readonly Source[], request: SourceRequest): Promise<SourceAnswer[]> {
    const replies = await fanOut(sources, nodeOf, (source) => askOne(source, request));
    return foldPeers(replies.filter((reply) => reply !== undefined));
  }

  /** The sources that a clue with this label must not reach. */
  async function listClosed(label: Label): Promise<Source[]> {
    if (label.length === 0) return [];
    const admitted = new Set(
      await selectAdmitted(agent, [...reachable].flatMap(hostsOf), { label, isClue: true }),
    );
    return [...reachable].filter((source) => !hostsOf(source).every((did) => admitted.has(did)));
  }

  /** `label` is the label of the request's clues. */
  async function ask(wanted: Omit<SourceRequest, keyof TimeWindow>, isForRecords = false, label: Label = []) {
    const closed = new Set(await listClosed(label));
    const request = { ...wanted, ...window };
    const isForAll = request.kind === 'lookup' && !isForRecords;
    const chosen = [...reachable]
      .filter((source) => (source.hasRecords || isForAll) && !closed.has(source))
      .filter((source) => !request.skipsLogs || 'agent' in source);
    const asked: Promise<SourceAnswer[] | SourceAnswer | undefined>[] = [askAll(chosen, request)];
    if (request.kind === 'lookup' && askGraph !== undefined) {
      asked.push(
        askGraph(request).catch((error) => void noteFailure('The knowledge graph', reasonOf(error))),
      );
    }
    if (isForAll && folders.length > foldersMax) {
      noteFailure(`Each of ${folders.length - foldersMax} folders`, `a lookup reaches ${foldersMax} folders`);
    }

    const announced = isForAll ? announcements?.lookUp(request).catch(noteUnannounced) : undefined;
    const replies = (await Promise.all([...asked, announced])).flat().filter((reply) => reply !== undefined);
    for (const reply of replies) {
      coverage.noteAnswer(reply);
      if (reply.privateOwner !== undefined) notePrivate(reply.privateOwner);
    }
    await judgeNoted();
    return replies;
  }

  return {
    agent,
    access,
    window,
    isEmpty: listed.sources.length === 0,
    hasRecords: withRecords.length > 0,
    ask,
    /** Asks an owner about a text that it has sent itself. The reply is no evidence, so its gaps are not the job's. */
    async askAgain(owner: string, wanted: Omit<SourceRequest, keyof TimeWindow>) {
      const own = [...reachable].filter((source) => hostsOf(source).some((did) => did === owner));
      return (await askAll(own, { ...wanted, ...window })).flatMap(({ records }) => records);
    },
    ...labels,
    /** The sources that the question's own label has kept it from. */
    heldBack,
    async nameClosed(label: Label): Promise<string[]> {
      return (await listClosed(label)).map(({ placement }) => placement?.name ?? agent.name);
    },
    /** Looks words up in the documents of the folders that are not confined, without reading their records. */
    async askOpenDocuments(identifiers: string[]): Promise<SourceAnswer[]> {
      const open = [...reachable].filter(
        (source) =>
          'agent' in source && (!source.isRestricted || isUnconfined(source.agent)) && !source.hasOnlyRecords,
      );
      const replies = await askAll(open, { kind: 'lookup', identifiers, skipsRecords: true });
      return replies.filter(
        ({ privateOwner }) => privateOwner === undefined || isUnconfined(privateOwner.agent),
      );
    },
    listAnnouncements: async () => (await announcements?.list().catch(noteUnannounced)) ?? [],
    /** Every search whose passages become facts must pass through here first. */
    noteSearch(result: SearchResult): void {
      for (const owner of result.privateOwners ?? []) notePrivate(owner);
      for (const { agent: owner, text, label = [] } of result.passages) {
        labels.inherit({ owner, text }, label);
      }
      const failures = new Map(result.unanswered.map((source) => [source.agent as string, source]));
      for (const source of reachable) {
        const failure = failures.get(idOf(source));
        if (failure === undefined) continue;
        reachable.delete(source);
        coverage.noteFailure({ ...failure, placement: source.placement });
      }
    },

    /** A private owner's notices name its files, so they are shown only if it is among `inJob`. */
    describe(inJob: readonly PrivateOwner[]): Omit<Checked, 'dropped'> {
      const included = new Set<string | undefined>(inJob.map((source) => source.agent));
      const checked = coverage.describe((source) => !labels.isPrivate(source) || included.has(source.owner));
      return { ...checked, hasRecords: withRecords.length > 0 };
    },
  };
}
