/** One job's access to all sources. It remembers who answered, who did not, and which owners are private. */
import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/fence.ts';
import type { Checked } from '../../../protocol/job/brief.ts';
import type { Label, PrivateOwner } from '../../../protocol/privacy/index.ts';
import { lacksData, type SourceRequest, type TimeWindow } from '../../../protocol/sources/index.ts';
import { type SearchResult, selectAdmitted } from '../../documents/client/index.ts';
import { openAnnouncementSource } from '../client/announcement-source.ts';
import { openGraphSource } from '../client/graph-source.ts';
import {
  askSource,
  listSources,
  type Source,
  type SourceAccess,
  type SourceAnswer,
} from '../client/index.ts';
import { hostsOf, trackLabels } from './track-labels.ts';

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

  const { notePrivate, judgeNoted, ...labels } = trackLabels(agent, listed.sources);
  const { isPrivate } = labels;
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

    const mayNameFiles = source.isRestricted && !access.label?.length;
    if (reply !== undefined) unanswered.set(reply.name, mayNameFiles ? 'it did not answer' : reply.reason);
    return undefined;
  }

  /** The sources that a clue with this label must not reach. */
  async function listClosed(label: Label): Promise<Source[]> {
    if (label.length === 0) return [];
    const admitted = new Set(await selectAdmitted(agent, [...reachable].flatMap(hostsOf), { label }));
    return [...reachable].filter((source) => !hostsOf(source).every((did) => admitted.has(did)));
  }

  /** With `only`, the request goes to that owner alone. `label` is that of its clues. */
  async function ask(
    wanted: Omit<SourceRequest, keyof TimeWindow>,
    only?: string,
    isForRecords = false,
    label: Label = [],
  ) {
    const closed = new Set(await listClosed(label));
    const request = { ...wanted, ...window };
    const isForAll = request.kind === 'lookup' && !isForRecords;
    const asked = [...reachable]
      .filter((source) => (source.hasRecords || isForAll) && !closed.has(source))
      .filter((source) => only === undefined || hostsOf(source).some((did) => did === only))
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
    ...labels,
    async nameClosed(label: Label): Promise<string[]> {
      const dids = (await listClosed(label)).flatMap(hostsOf);
      return dids.length === 0 ? [] : (await agent.listAgents(dids)).map(({ name }) => name);
    },
    /** Looks words up in the documents of the folders that are not confined, without reading their records. */
    async askOpenDocuments(identifiers: string[]): Promise<SourceAnswer[]> {
      const open = [...reachable].filter(
        (source) => 'agent' in source && (!source.isRestricted || labels.isUnconfined(source.agent)),
      );
      const replies = await Promise.all(
        open.map((source) => askOne(source, { kind: 'lookup', identifiers, skipsRecords: true })),
      );
      return replies.flatMap((reply) =>
        reply === undefined || (reply.privateOwner && !labels.isUnconfined(reply.privateOwner.agent))
          ? []
          : reply,
      );
    },
    listAnnouncements: async () => (await announcements?.list().catch(noteUnannounced)) ?? [],
    /** Every search whose passages become facts must pass through here first. */
    noteSearch(result: SearchResult): void {
      for (const owner of result.privateOwners ?? []) notePrivate(owner);
      for (const { agent: owner, text, label = [] } of result.passages)
        labels.inherit({ owner, text }, label);
      for (const source of reachable) {
        const failure = result.unanswered.find((one) => 'agent' in source && one.agent === source.agent);
        if (failure === undefined) continue;
        reachable.delete(source);
        unanswered.set(failure.name, failure.reason);
      }
    },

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
