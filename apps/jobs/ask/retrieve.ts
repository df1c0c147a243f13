/** The retrieval stage: searches the shared documents for the passages from which an LLM lead starts. */
import type { Agent } from '../../../client/connection/index.ts';
import { readRequesterIdentity } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { mergeOwners } from '../../../protocol/privacy/index.ts';
import {
  describeHeldBack,
  describeNotices,
  hasRelevantPassage,
  isUnmatched,
  listLimits,
  listPrivateOwners,
  listUnsearched,
  type Naming,
  relevantScoreMin,
  searchDocuments,
  selectEvidence,
  withNamings,
} from '../../documents/client/index.ts';
import { type AskInit, type Retrieve, type Retrieved, searchText } from '../job/index.ts';
import { answeredScore, followQuestion } from './follow-question.ts';
import { markAsides } from './mark-asides.ts';
import { type FirstSearch, findChanges, prepareResearch, withLikelyChanges } from './prepare-research.ts';

/**
 * A passage with a second fact ranks low, so the search returns many more than the team gets. It also widens unless one
 * passage covers nearly all of the question. A few repositories would fill the limit, and displace every note.
 */
const candidatePassages = { limit: 50, ownerLimit: 15, keptPerOwner: 4, scoreWanted: answeredScore } as const;

/** The search starts with the first call. */
export function retrieve(agent: Agent, init: AskInit): Retrieve {
  let found: Promise<Retrieved> | undefined;
  return () => (found ??= search(agent, init));
}

async function search(agent: Agent, init: AskInit): Promise<Retrieved> {
  // A follow-up may change the topic, and the earlier requests would then outweigh it in one combined search.
  const texts =
    init.each === undefined ? [searchText({ ...init, conversation: undefined }), searchText(init)] : [];
  if (texts.length > 0) {
    init.onActivity?.(`Searching the ${init.folders ? 'chosen folders' : 'shared documents'}`);
  }
  const tried = await Promise.all([...new Set(texts)].map((text) => findPassages(agent, init, text)));
  // A passage that covers the question as it stands needs no earlier topic beside it.
  const standsAlone = (tried[0]?.search?.used[0]?.score ?? 0) >= answeredScore;
  const searchResults = standsAlone ? tried.slice(0, 1) : tried;
  const all = searchResults.flatMap((result) => result.passages);
  const passages = all.filter(
    (passage, at) => at === all.findIndex(({ by, text }) => by === passage.by && text === passage.text),
  );
  const best = searchResults.find((result) => result.passages.length > 0) ?? searchResults[0];
  const privateScores = new Map(searchResults.flatMap((result) => [...(result.privateScores ?? [])]));
  const searches = searchResults.flatMap((result) => result.search ?? []);

  const failures: string[] = [];
  const followed = await followQuestion(agent, init, searches).catch((problem: unknown) => {
    failures.push('The search of logs and other sources failed.');
    return void init.onProblem?.(problem);
  });
  const { facts = [], sources } = followed ?? {};
  const privateOwners = mergeOwners([
    ...searchResults.flatMap((result) => result.privateOwners ?? []),
    ...(sources?.listPrivateOwners(facts) ?? []),
  ]);
  const research = await prepareResearch(agent, init, searches, privateOwners, sources?.hasRecords).catch(
    (problem: unknown) => void init.onProblem?.(problem),
  );
  return {
    passages,
    notes: [...(best?.notes ?? []), ...failures],
    isUnmatched: best?.isUnmatched === true && facts.every(({ isAside }) => isAside),
    privateOwners,
    privateScores,
    research,
    followed,
    checked: followed?.describe(facts, privateOwners),
  };
}

/** The requester searches, so that the owners' permissions apply to the requester. */
async function findPassages(
  agent: Agent,
  init: AskInit,
  text: string,
): Promise<Retrieved & { search?: FirstSearch }> {
  // For a guest, `only` names the LLM agents, and the token names the folders.
  const isGuest = (await readRequesterIdentity(agent))?.identity.limits !== undefined;
  const only = isGuest || init.isOnlyByLabel ? undefined : (init.audienceFolders ?? init.only);
  // The fallback's question was open to all folders, and its answer must still report that search's gaps.
  const among = init.chosen === 'by-guess' ? undefined : only;
  const scope = {
    on: init.on,
    owners: init.folders,
    among,
    label: init.label,
    signal: init.signal,
    directory: {},
  };
  const limits = { ...candidatePassages, ...scope, skipsRecords: true };
  const result = await searchDocuments(agent, text, limits).catch((problem: unknown) => {
    init.onProblem?.(problem);
    return undefined;
  });
  if (result === undefined) return { passages: [], notes: ['The search of the shared documents failed.'] };
  const isAllowed = (owner: { readonly agent: Did }) => only?.includes(owner.agent) ?? true;
  const allowed = result.passages.filter(isAllowed);
  // Owners that share answers only are asked as members. A request with files is about those files.
  const isAboutDocuments = result.owners + result.unanswered.length > 0 && (init.files ?? []).length === 0;
  const isWithheld = result.answersOnly.some(({ score }) => score >= relevantScoreMin);
  const gaps = isAboutDocuments ? (isWithheld ? listLimits : listUnsearched)(result) : [];
  const best = selectEvidence(hasRelevantPassage(result) ? allowed : [], text);
  for (const line of describeHeldBack(result)) init.onActivity?.(line);
  const namings: Naming[] = [];
  const onNaming = (naming: Naming) => isAllowed(naming.by) && namings.push(naming);
  const references = await findChanges(
    agent,
    { ...scope, onProblem: init.onProblem },
    text,
    allowed,
    onNaming,
  ).then((all) => all.filter(isAllowed));
  const used = withLikelyChanges(best, references);
  const answersOnly = result.answersOnly.filter(isAllowed);
  return {
    passages: withNamings(markAsides(used, text), namings),
    notes: [...gaps, ...describeNotices(used).map((text) => ({ kind: 'file', text }) as const)].slice(0, 16),
    isUnmatched: isAboutDocuments && isUnmatched(result),
    privateOwners: listPrivateOwners({ ...result, answersOnly }, used),
    privateScores: new Map(answersOnly.map((owner) => [owner.agent, owner.score])),
    search: { text, result, used, references, scope, isGuest, only },
  };
}
