/** One request to one source, of whatever kind. */
import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import type { PrivateOwner, SourceRule } from '../../../protocol/privacy/index.ts';
import { type Coverage, hasWhole, type SourceRequest } from '../../../protocol/sources/index.ts';
import { askOwner } from '../../documents/client/ask-owner.ts';
import { excludesRequester, type Owner } from '../../documents/client/find-owners.ts';
import { listPassages } from '../../documents/client/follow-links.ts';
import { type Placement, readSource } from '../../documents/client/index.ts';
import { answerRequest, type OwnerReply } from '../../documents/client/owner-protocol.ts';
import { type Passage, queryCharsMax } from '../../documents/client/passage.ts';
import { callCodeSource } from './call-code-source.ts';
import type { FoldedRecord } from './folded-record.ts';
import type { CodeSource, Source, SourceAccess, Unanswered } from './list-sources.ts';

export interface SourceAnswer {
  readonly name: string;
  /** The DID of a folder's or a command's owner. */
  readonly owner?: string | undefined;
  /** Set if the answer makes a job private. */
  readonly privateOwner?: PrivateOwner | undefined;
  readonly rule?: SourceRule | undefined;
  readonly placement?: Placement | undefined;
  readonly records: readonly FoldedRecord[];
  /** After folding: the findings of its peers that were left out. */
  readonly omission?: string | undefined;
  /** For a lookup: passages of documents, each with its identifier as `link`, and their number for each identifier. */
  readonly passages: readonly Passage[];
  readonly passageCounts: ReadonlyMap<string, number>;
  readonly notices: readonly string[];
  readonly coverage?: Coverage | null | undefined;
}

/** An owner stops reading its records after ten seconds, and names the rest. */
const timeoutMs = { records: 20_000, documents: 8_000 } as const;
const passagesWanted = 30;

/** Resolves with `undefined` if the source is not for this requester, or shares only answers. */
export function askSource(
  agent: Agent,
  source: Source,
  request: SourceRequest,
  access: SourceAccess,
): Promise<SourceAnswer | Unanswered | undefined> {
  return 'skill' in source
    ? askCode(agent, source, request, access)
    : askFolder(agent, source, request, access);
}

async function askFolder(agent: Agent, owner: Owner, request: SourceRequest, access: SourceAccess) {
  const { identifiers = [] } = request;
  const { signal, delegation, own, label, isClue, onPrivate, silenceMs } = access;
  const { placement } = owner;
  const text = identifiers.join(' ').slice(0, queryCharsMax).toWellFormed();
  const asked = { text, limit: passagesWanted, records: request };
  const init = {
    timeoutMs: timeoutMs[owner.hasRecords ? 'records' : 'documents'],
    silenceMs,
    signal,
    delegation,
    placement,
    label,
    isClue,
    onPrivate,
  };
  const reply: OwnerReply | string =
    owner.agent === agent.did
      ? await answerRequest(own!, asked).then((answer) => ({ name: agent.name, ...answer }), reasonOf)
      : await askOwner(agent, owner.agent, asked, init);

  if (typeof reply === 'string') {
    if (await excludesRequester(agent, owner, delegation)) return undefined;
    return { name: placement?.name ?? agent.name, placement, reason: reply };
  }
  if (reply.isRefused || reply.isWithheld) return undefined;

  const passages = listPassages([[owner.agent, reply]]).flatMap((passage) =>
    identifiers
      .filter((link) =>
        reply.hitCounts === undefined ? hasWhole(passage.text, link) : passage.link === link,
      )
      .map((link) => ({ ...passage, link })),
  );
  const countOf = (identifier: string, at: number) =>
    reply.hitCounts?.[at] ?? passages.filter(({ link }) => link === identifier).length;
  const isPrivate = reply.isRestricted ?? owner.isRestricted;
  return {
    name: reply.name,
    placement,
    owner: owner.agent,
    privateOwner: isPrivate ? { agent: owner.agent, epoch: reply.epoch ?? 0 } : undefined,
    rule: reply.rule,
    records: reply.records?.records ?? [],
    passages,
    passageCounts: new Map(identifiers.map((identifier, at) => [identifier, countOf(identifier, at)])),
    notices: reply.records?.notices ?? [],
    coverage: reply.records?.coverage,
  };
}

async function askCode(agent: Agent, source: CodeSource, request: SourceRequest, access: SourceAccess) {
  const { name, placement } = source;
  const reply = await callCodeSource(agent, source, request, { ...access, timeoutMs: timeoutMs.records });
  if (reply === undefined) return undefined;
  if (typeof reply === 'string') return { name, placement, reason: reply };
  const { records, notices = [], coverage, privateOwner } = reply;
  if (privateOwner && records.length > 0) access.onPrivate?.(privateOwner);
  const privacy = privateOwner && {
    owner: privateOwner.agent,
    privateOwner,
    rule: (await readSource(agent, privateOwner.agent, access.delegation)).rule,
  };
  return { name, placement, ...privacy, records, notices, coverage, passages: [], passageCounts: new Map() };
}
