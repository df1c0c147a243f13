/** One assistant's access to the team's notes. It decides which machines see a query. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { maskCredentials } from '../../../apps/masking/credentials.ts';
import { readAgentKey } from '../../../client/connection/index.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { findWithholding } from '../workspace.ts';
import { notesPart, openLocalNotes } from './note-folders.ts';
import { type LessonsInit, openOwnLessons } from './own-lessons.ts';
import { checkNote, listNoteFolders, type Note, recall } from './recall.ts';

export type TeamMemory = ReturnType<typeof openTeamMemory>;
export type SearchKind = 'local' | 'automatic' | 'requested';

const rememberedMax = 1_024;

export function openTeamMemory(init: LessonsInit) {
  const { assistant, consent, workspace } = init;
  const searchLocal = openLocalNotes();
  const rememberedNotes = new Map<string, Note>();

  return {
    consent,
    lessons: openOwnLessons(init),
    /** Adds a note's label to the assistant's label. Call this for each note that the model gets. */
    noteShown: ({ label }: Note) => label?.forEach(assistant.label.add),

    /** An `automatic` search stays on this machine, unless the owner shares queries. A `local` one always does. */
    async search(query: string, kind: SearchKind) {
      const agent = await assistant.agent(false);
      const mayLeave =
        kind === 'requested' ||
        (kind === 'automatic' && consent.shares.has('queries') && findWithholding(workspace) === undefined);
      const folders = mayLeave ? (await listNoteFolders(agent)).map(({ did }) => did) : await listOwnFolder();
      const result = await recall(agent, await maskCredentials(query), {
        workspace,
        folders,
        searchLocal,
        label: assistant.label.read(),
      });

      for (const note of result.notes) rememberedNotes.set(note.id, note);
      evictOldest(rememberedNotes, rememberedMax);
      return result;
    },

    /** A note that a search has found, with its current state. @throws AmpError AMP-2202 */
    async read(id: string): Promise<Note> {
      const note = rememberedNotes.get(id);
      if (note === undefined) {
        throw new AmpError(
          'AMP-2202',
          'No note with this id was found.',
          {},
          undefined,
          'Call read_notes with a query.',
        );
      }
      note.label?.forEach(assistant.label.add);
      return checkNote(await assistant.agent(), workspace, note);
    },
  };
}

/** The DID of this machine's shared folder of notes, if it has one. Any agent could take its name. */
export async function listOwnFolder(): Promise<readonly string[]> {
  const file = join(folderOfAgent(`${notesPart}-0`), 'key');
  return existsSync(file) ? [(await readAgentKey(readFileSync(file, 'utf8'))).did] : [];
}
