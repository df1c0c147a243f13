/** A person's requests about the notes that owners keep. */
import type { Agent } from '../../../../client/connection/index.ts';
import { makeId } from '../../../../client/internal.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { askOwner } from '../ask-owner.ts';
import type { OwnerReply } from '../owner-protocol.ts';
import { listGaps, listOwners, type SearchResult } from '../search-documents.ts';
import { type Note, type NoteRequest, noteCharsMax } from './note.ts';

export interface NotesResult {
  /** The notes that were added, listed or removed, each with its owner's DID and name. */
  readonly notes: readonly (Note & { readonly agent: Did; readonly name: string })[];
  /** The owners that did not do it. */
  readonly unanswered: SearchResult['unanswered'];
}

/** Returns the owner's reply, or the reason why there is none. */
export async function sendNoteRequest(
  agent: Agent,
  owner: string,
  request: NoteRequest,
  timeoutMs = 5_000,
): Promise<OwnerReply | string> {
  // The schema of a request demands `text` and `limit`.
  const reply = await askOwner(agent, owner as Did, { text: '', limit: 1, ...request }, { timeoutMs });
  return typeof reply === 'string' || reply.isRefused || reply.notes ? reply : 'its reply has no notes';
}

/** Sends each owner its request. An owner that refuses this person counts as absent. */
export async function sendNoteRequests(
  agent: Agent,
  requests: readonly (readonly [owner: string, NoteRequest])[],
): Promise<NotesResult> {
  const all = await Promise.all(
    requests.map(
      async ([owner, request]) => [owner as Did, await sendNoteRequest(agent, owner, request)] as const,
    ),
  );
  const replies = all.filter(([, reply]) => typeof reply === 'string' || !reply.isRefused);
  return {
    notes: replies.flatMap(([owner, reply]) =>
      typeof reply === 'string'
        ? []
        : reply.notes!.map((note) => ({ ...note, agent: owner, name: reply.name })),
    ),
    unanswered: (await listGaps(agent, new Map(replies))).unanswered,
  };
}

/** `owners` are names or DIDs. @default every owner that shares documents with this agent */
async function sendToOwners(agent: Agent, request: NoteRequest, owners?: readonly string[]) {
  const { owners: online, offline } = await listOwners(agent, 'documents', { owners });
  const result = await sendNoteRequests(
    agent,
    online.map((owner) => [owner.agent, request]),
  );
  return { ...result, unanswered: [...result.unanswered, ...offline] };
}

/** Lists the newest 100 notes of one type at each owner. @throws AmpError AMP-1502 for an unknown owner */
export function listNotes(
  agent: Agent,
  type: Note['type'],
  owners?: readonly string[],
): Promise<NotesResult> {
  return sendToOwners(agent, { kind: 'list-notes', type }, owners);
}

/** Removes a note wherever it is kept. The note's author and the folder's owner may do so. */
export function removeNote(agent: Agent, id: string): Promise<NotesResult> {
  return sendToOwners(agent, { kind: 'remove-note', id });
}

/**
 * Tells owners that their documents did not answer a question. Their readers see it too, with the asker's name.
 * @throws AmpError AMP-1502 for an unknown owner, or an empty or overlong question
 */
export function publishGap(agent: Agent, question: string, owners?: readonly string[]): Promise<NotesResult> {
  const note = { type: 'gap', question: checkNoteText('question', question) } as const;
  return sendToOwners(agent, { kind: 'add-note', id: makeId(), note }, owners);
}

export function checkNoteText(name: string, text: string): string {
  if (text.trim() !== '' && text.length <= noteCharsMax) return text.trim();
  throw new AmpError('AMP-1502', `A ${name} needs 1 to ${noteCharsMax} characters.`);
}
