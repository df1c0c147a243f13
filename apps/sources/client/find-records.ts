/** Lookups, matches and comparisons at all sources, and the opening of a cited record. */
import type { Agent } from '../../../client/connection/index.ts';
import { readRequesterIdentity, reasonOf } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import {
  type FoundRecords,
  type Gap,
  type OpenRequest,
  readWindow,
  type SourceRequest,
  type SourceScope,
  toCoverage,
} from '../../../protocol/sources/index.ts';
import { openAnnouncementSource } from './announcement-source.ts';
import { askSource, type SourceAnswer } from './ask-source.ts';
import { type AskAccess, askSources, failed, type Outcome, sumCoverage } from './ask-sources.ts';
import { fanOut } from './fan-out.ts';
import { openGraphSource } from './graph-source.ts';
import { rankChanges } from './rank-changes.ts';
import { type SelectedSource, selectSources } from './select-sources.ts';

export type RecordsRequest = SourceScope & Omit<SourceRequest, 'since' | 'until'>;

const openMs = 20_000;
/** The knowledge graph and the announcements are on every machine. */
const wholeMesh = 'mesh';

/** Each source's answer. `isWanted` leaves out the sources that the caller has asked in another way. */
export async function askForRecords(
  agent: Agent,
  { on, owner, since, until, ...wanted }: RecordsRequest,
  access: AskAccess,
  isWanted: (source: SelectedSource) => boolean = () => true,
) {
  const request: SourceRequest = { ...wanted, ...readWindow({ since, until }, Date.now()) };
  const selection = await selectSources(agent, { on, owner }, access);
  const asked = selection.sources
    .filter(({ address }) => address.hasRecords || request.kind === 'lookup')
    .filter(isWanted);
  const replies = await fanOut(
    asked,
    ({ machine }) => machine,
    ({ address }) => askSource(agent, address, request, access),
  );

  const answers: (SourceAnswer & { readonly machine: string })[] = [];
  const outcomes: Outcome[] = [];
  for (const [at, reply] of replies.entries()) {
    const from = asked[at]!;
    if (reply === undefined) continue;
    if ('reason' in reply) {
      outcomes.push({ from, gap: failed(reply.reason) });
      continue;
    }
    answers.push({ ...reply, machine: from.machine });
    outcomes.push({ from, reply: { coverage: coverageOf(reply) }, privateOwner: reply.privateOwner });
  }

  const gaps: Gap[] = [];
  const isNarrowed =
    (on ?? owner ?? access.on ?? access.owners ?? access.among ?? access.delegation?.folders) !== undefined;
  if (request.kind === 'lookup' && !isNarrowed) {
    try {
      for (const answer of await askOwnNode(agent, request)) answers.push({ ...answer, machine: wholeMesh });
    } catch (error) {
      gaps.push({ severity: 'unread', text: `The knowledge graph was not searched: ${reasonOf(error)}` });
    }
  }
  return { request, answers, coverage: sumCoverage(selection, outcomes, gaps) };
}

/** Code sends only notices, and any of them may mean that something was not read. */
function coverageOf({ coverage, notices }: SourceAnswer) {
  return (
    coverage ??
    toCoverage(
      [],
      notices.map((text) => ({ severity: 'unread', text })),
    )
  );
}

async function askOwnNode(agent: Agent, request: SourceRequest): Promise<SourceAnswer[]> {
  const isGuest = (await readRequesterIdentity(agent))?.identity.limits !== undefined;
  if (isGuest) return [];
  const claims = await openGraphSource(agent)(request);
  return [...(claims ? [claims] : []), ...(await openAnnouncementSource(agent).lookUp(request))];
}

/** The records of all sources, and for a lookup the passages of documents too. */
export async function findRecords(
  agent: Agent,
  request: RecordsRequest,
  access: AskAccess = {},
): Promise<FoundRecords> {
  const { answers, coverage } = await askForRecords(agent, request, access);
  const records = (request.kind === 'changes' ? rankChanges(answers) : answers).flatMap((answer) => {
    const passages = answer.passages.map(({ text, file, line, link = '' }) => ({
      text,
      file,
      line,
      identifier: link,
      count: answer.passageCounts.get(link),
    }));
    return [...answer.records, ...passages].map((record) => ({
      machine: answer.machine,
      source: answer.placement?.source ?? answer.name,
      ...record,
    }));
  });
  return { records, coverage };
}

/** @throws AmpError AMP-1502 if every source has answered, and none has that place */
export async function openRecord(
  agent: Agent,
  { machine: on, source: owner, file, line, place, context }: OpenRequest,
  access: AskAccess = {},
): Promise<FoundRecords> {
  if (file === undefined || (line ?? place) === undefined) {
    throw new AmpError('AMP-1502', 'Give a file, and a line or a place in it.');
  }

  const request = { kind: 'open', file, line, place, context, timeoutMs: openMs } as const;
  const selection = await selectSources(agent, { on, owner }, access);
  const outcomes = await askSources(agent, selection, () => request, access);
  const coverage = sumCoverage(selection, outcomes);
  const records = outcomes.flatMap(
    ({ from: { machine, source }, reply }) =>
      reply?.records.map((record) => ({ machine, source, ...record })) ?? [],
  );

  if (records.length > 0 || !coverage.isComplete) return { records, coverage };
  throw new AmpError(
    'AMP-1502',
    `No source has ${place ?? `line ${line}`} in ${file}. It may have been rotated.`,
  );
}
