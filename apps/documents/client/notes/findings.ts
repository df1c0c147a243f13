/**
 * A finding records which sources answered a question, at the passages where its search began. It holds no text: an
 * answer can repeat private words of its question, and a reader must get each source through its owner's gate.
 */
import type { Agent } from '../../../../client/connection/index.ts';
import { makeId } from '../../../../client/internal.ts';
import type { JobView } from '../../../../protocol/job/job-view.ts';
import type { Evidence } from '../../../../protocol/job/messages.ts';
import { privateOwnersOf } from '../../../../protocol/privacy/index.ts';
import { selectStores } from '../check-label.ts';
import { documentTools, toEvidence } from '../document-tools.ts';
import { readDocument } from '../file-requests.ts';
import type { Passage } from '../passage.ts';
import { correctionPrefix, digestText, findingsPerPassage, type Pointer, pointersMax } from './note.ts';
import { sendNoteRequest } from './send-notes.ts';

/** The number of a search's best passages that lead to a finding. */
const anchorsMax = 2;
/** A finding only saves calls, so an answer does not wait long for one. */
const findingMs = 2_000;

export function toPointer({ owner, file: path, version, text, query }: Evidence): Pointer[] {
  if (owner === undefined || path === undefined || version === undefined) return [];
  return [{ owner, path, version, ...(query ? { query } : { digest: digestText(text) }) }];
}

/** Keeps the sources of a complete answer that passed the check, unless its first passages were all that it needed. */
export async function keepFinding(agent: Agent, view: JobView): Promise<void> {
  const { passages = [], outcome } = view.team ?? {};
  const isDocument = ({ version }: Pointer) => !version?.startsWith(correctionPrefix);
  const sources = (outcome?.sources ?? []).flatMap(toPointer).filter(isDocument);
  const first = passages.flatMap(toPointer).filter(isDocument).slice(0, anchorsMax);
  const isNew = (pointer: Pointer) => !first.some(({ digest }) => digest === pointer.digest);
  if (!sources.some(isNew) || sources.length > pointersMax) return;
  // The owner of an open folder must not learn which private files exist.
  const stores = await selectStores(
    agent,
    first.map(({ owner }) => owner),
    privateOwnersOf(view),
  );
  const allowed = first.filter(({ owner }) => stores.includes(owner));
  await Promise.all(
    allowed.map((anchor) =>
      sendNoteRequest(
        agent,
        anchor.owner,
        { kind: 'add-note', id: makeId(), note: { type: 'finding', anchors: [anchor], sources } },
        findingMs,
      ),
    ),
  );
}

/**
 * Fetches the sources of the findings at the best of these passages, with the agent's own permissions. A finding is left
 * out whole if one of its sources has changed, cannot be read, or fails `mayUse`.
 */
export async function recallFindings(
  agent: Agent,
  passages: readonly Passage[],
  mayUse: (owner: string, isRestricted: boolean) => boolean,
): Promise<readonly Evidence[]> {
  const all = passages.slice(0, anchorsMax).flatMap(({ findings = [] }) => findings);
  const distinct = [...new Map(all.map((finding) => [JSON.stringify(finding), finding])).values()];
  const recalled = await Promise.allSettled(
    distinct
      .slice(0, findingsPerPassage)
      .map((pointers) => Promise.all(pointers.map((pointer) => fetchSource(agent, pointer, mayUse)))),
  );
  return recalled.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
}

async function fetchSource(
  agent: Agent,
  { owner, path: file, version, digest, query }: Pointer,
  mayUse: (owner: string, isRestricted: boolean) => boolean,
): Promise<Evidence> {
  const access = { timeoutMs: findingMs };
  const [passage] = (await readDocument(agent, { owner, file, digest, limit: 1 }, access)).passages;
  if (passage?.file !== file || !mayUse(owner, passage.isRestricted === true)) throw new Error('not allowed');
  // A query runs again, so its result is current whatever has changed.
  if (query !== undefined) {
    return (
      await documentTools.query_table.run({ owner, file, ...query }, { agent, passagesMax: 2, ...access })
    ).sources[0]!;
  }
  if (passage.version !== version) throw new Error('lapsed');
  return toEvidence(passage);
}
