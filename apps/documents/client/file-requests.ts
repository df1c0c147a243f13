/** Lists, reads and queries files that stay with their owners. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { askOwner } from './ask-owner.ts';
import {
  chunkBytes,
  type FileChunk,
  type ListedDocument,
  listedFilesMax,
  type QueryRequest,
  type ReadRequest,
  readPassagesMax,
  type TableResult,
} from './file-schemas.ts';
import type { OwnerReply, OwnerRequest } from './owner-protocol.ts';
import type { Passage } from './passage.ts';
import { listGaps, listOwners, type SearchInit, type SearchResult } from './search-documents.ts';
import { checkFilter, type DocumentFilter } from './search-filter.ts';

/** How an agent reaches the owners, and on whose behalf. */
export type OwnerAccess = Pick<
  SearchInit,
  'on' | 'owners' | 'own' | 'delegation' | 'timeoutMs' | 'signal' | 'label' | 'onPrivate'
>;

export interface OwnedDocument extends ListedDocument {
  /** The owner's DID and display name. */
  readonly agent: Did;
  readonly name: string;
}

export interface ListResult extends Pick<SearchResult, 'unanswered' | 'unreadBy' | 'pendingBy'> {
  /** By owner and path, at most 2,000 of each owner. */
  readonly files: readonly OwnedDocument[];
  /** The number of files that match. */
  readonly matchCount: number;
}

/** The owner of a file: its name or DID. It may be left out if only one owner has the file. */
interface OwnerChoice {
  readonly owner?: string | undefined;
}

const requestMs = 10_000;
const chunksAtOnce = 4;
/** Longer than the owner's own limit for a query, so that its reason arrives. */
const queryMs = 45_000;
const incompleteReply = 'its reply lacks the requested part';

/**
 * Lists the files of all owners.
 * @throws AmpError AMP-1502 for an invalid filter or an unknown owner
 */
export async function listDocuments(
  agent: Agent,
  init: OwnerAccess & DocumentFilter & Pick<SearchInit, 'among'> = {},
): Promise<ListResult> {
  const request = { ...checkFilter(init), kind: 'list' as const, list: { limit: listedFilesMax } };
  const { owners, offline } = await listOwners(agent, 'documents', init);
  const asked = owners.filter((owner) => init.among?.includes(owner.agent) ?? true);
  const replies = new Map(
    await Promise.all(
      asked.map(async ({ agent: owner, placement }) => {
        const sent = await send(agent, owner, request, init);
        const reply = typeof sent !== 'string' && placement?.peer ? { ...sent, name: placement.name } : sent;
        return [
          owner,
          typeof reply !== 'string' && reply.files === undefined && !reply.isRefused
            ? incompleteReply
            : reply,
        ] as const;
      }),
    ),
  );
  for (const [owner, reply] of replies) {
    if (typeof reply !== 'string' && reply.isRefused) replies.delete(owner);
  }
  const lists = [...replies].flatMap(([owner, reply]) =>
    typeof reply === 'string' ? [] : [{ owner, ...reply }],
  );
  const { unanswered, unreadBy, pendingBy } = await listGaps(agent, replies, owners);
  return {
    files: lists
      .sort((a, b) => a.name.localeCompare(b.name))
      .flatMap(({ owner, name, files = [] }) => files.map((file) => ({ agent: owner, name, ...file }))),
    matchCount: lists.reduce((sum, { matchCount = 0 }) => sum + matchCount, 0),
    unanswered: [...unanswered, ...offline],
    unreadBy,
    pendingBy,
  };
}

/**
 * Reads a file, or some of its pages, sections or lines. Up to `limit` passages are returned, at most 50. While
 * `offset + passages.length < matchCount`, the rest is read with a higher `offset`.
 * @throws AmpError AMP-1502 with the owner's reason
 */
export async function readDocument(
  agent: Agent,
  {
    owner,
    limit = readPassagesMax,
    ...read
  }: ReadRequest & OwnerChoice & { readonly limit?: number | undefined },
  access: OwnerAccess = {},
): Promise<{
  readonly passages: readonly Passage[];
  readonly matchCount: number;
  readonly hasOriginal?: boolean;
}> {
  const did = await findOwner(agent, { owner, file: read.file }, access);
  const { name, passages, matchCount, isRestricted, hasOriginal } = check(
    await send(agent, did, { kind: 'read', read, limit }, access),
    read.file,
  );
  if (matchCount === undefined) throw refusal(read.file, incompleteReply, 'AMP-1521');
  return {
    matchCount,
    ...(hasOriginal && { hasOriginal }),
    passages: passages.map((passage) => ({
      ...passage,
      agent: did,
      name,
      ...(isRestricted && { isRestricted }),
    })),
  };
}

/**
 * Runs one read-only SQL query at the owner of a CSV file or spreadsheet. The table is named `t`.
 * @throws AmpError AMP-1502 with the owner's reason
 */
export async function queryTable(
  agent: Agent,
  { owner, ...query }: QueryRequest & OwnerChoice,
  access: OwnerAccess = {},
): Promise<TableResult & { readonly agent: Did; readonly name: string }> {
  const did = await findOwner(agent, { owner, file: query.file }, access);
  const { name, table } = check(
    await send(agent, did, { kind: 'query', query }, { timeoutMs: queryMs, ...access }),
    query.file,
  );
  if (table === undefined) throw refusal(query.file, incompleteReply, 'AMP-1521');
  return { ...table, agent: did, name };
}

/**
 * Fetches an original file of up to 32 MiB from an owner that has `share: files`.
 * @throws AmpError AMP-1502 with the owner's reason
 */
export async function downloadDocument(
  agent: Agent,
  { owner, file }: OwnerChoice & { readonly file: string },
  access: OwnerAccess = {},
): Promise<Uint8Array> {
  const did = await findOwner(agent, { owner, file }, access);
  async function fetchChunk(offset: number): Promise<FileChunk> {
    const { chunk } = check(
      await send(agent, did, { kind: 'download', download: { file, offset } }, access),
      file,
    );
    if (chunk === undefined) throw refusal(file, incompleteReply, 'AMP-1521');
    return chunk;
  }
  const first = await fetchChunk(0);
  const whole = new Uint8Array(first.bytes);
  let next = 0;
  async function fetchRest(): Promise<void> {
    while (next < first.bytes) {
      const offset = next;
      next += chunkBytes;
      const { version, base64 } = offset === 0 ? first : await fetchChunk(offset);
      const bytes = Uint8Array.from(atob(base64), (char) => char.charCodeAt(0));
      if (version !== first.version || bytes.length !== Math.min(chunkBytes, first.bytes - offset)) {
        throw refusal(file, 'it changed while it was sent', 'AMP-1521');
      }
      whole.set(bytes, offset);
    }
  }
  await Promise.all(Array.from({ length: chunksAtOnce }, fetchRest));
  return whole;
}

function send(agent: Agent, owner: Did, request: Partial<OwnerRequest>, access: OwnerAccess) {
  return askOwner(
    agent,
    owner,
    { text: '', limit: 1, ...request },
    { ...access, timeoutMs: access.timeoutMs ?? requestMs },
  );
}

async function findOwner(
  agent: Agent,
  { owner, file }: OwnerChoice & { file: string },
  access: OwnerAccess,
): Promise<Did> {
  const isAllowed = (did: string) => access.owners?.includes(did) ?? true;
  // The owner itself checks the sender, so a DID needs no look-up.
  if (owner?.startsWith('did:') && isAllowed(owner)) return owner as Did;
  const named = { ...access, ...(owner !== undefined && { owners: [owner], among: access.owners }) };
  const { files, unanswered } = await listDocuments(agent, { ...named, path: file.slice(0, 1_000) });
  const allowed = files.filter((ownedDocument) => owner === undefined || isAllowed(ownedDocument.agent));
  const exact = allowed.filter((ownedDocument) => ownedDocument.file === file);
  const found = [
    ...Map.groupBy(exact.length > 0 ? exact : allowed, (ownedDocument) => ownedDocument.agent).values(),
  ].map(([firstOfOwner]) => firstOfOwner!);
  if (found.length === 1) return found[0]!.agent;
  if (found.length > 1) {
    throw refusal(file, `several owners have it. Name one of ${found.map(({ name }) => name).join(', ')}`);
  }
  const silent = unanswered.map(({ name, reason }) => `${name}: ${reason}`).join('; ');
  if (silent === '') throw refusal(file, 'no owner has such a readable file');
  throw refusal(file, `it was not found, but not every owner could be asked (${silent})`, 'AMP-1521');
}

function check(reply: OwnerReply | string, file: string): OwnerReply {
  if (typeof reply === 'string') throw refusal(file, reply);
  if (reply.isRefused) throw refusal(file, 'no owner has such a readable file');
  return reply;
}

function refusal(file: string, reason: string, code: 'AMP-1502' | 'AMP-1521' = 'AMP-1502'): AmpError {
  return new AmpError(code, `${oneLine(file, 200)}: ${oneLine(reason, 1_000)}.`);
}
