/** Unasked lines about notes. A hint has only the note's id, so that a peer's text arrives as a tool result. */
import { stripVTControlCharacters } from 'node:util';
import { maskCredentials } from '../../../apps/masking/credentials.ts';
import type { CommandResult } from '../adapters/adapter.ts';
import { sharesLessons } from '../consent.ts';
import { markTold, type Session } from '../sessions.ts';
import { leadMin, listQueries, measureLead } from './hint-rule.ts';
import type { Note } from './recall.ts';
import type { SearchKind, TeamMemory } from './team-memory.ts';

/**
 * The characters that are scanned at each end of a text. This is far more than a query, so that no credential is
 * cut before it is masked.
 */
const scannedChars = 16_000;
const commandCharsMax = 500;

/** A pipeline has the exit code of its last command, which hides a failure before it. */
const hasPipe = (command: string) => /(?<![|\\])\|(?!\|)/.test(command);

export async function hintAfterPrompt(memory: TeamMemory, session: Session, prompt: string): Promise<void> {
  session.told.delete('lesson');
  await hint(memory, session, prompt, 'request');
}

/** When a failed command works again, the assistant is asked for a lesson or a vote, at most once for each prompt. */
export async function hintAfterCommand(
  memory: TeamMemory,
  session: Session,
  command: string,
  { hasFailed, output }: CommandResult,
): Promise<void> {
  const { failures, pending } = session;
  const key = command.slice(0, commandCharsMax);
  if (hasFailed) {
    // A search without a match also ends with an exit code.
    if (output.trim() === '') return;
    const note = await hint(memory, session, output, 'error');
    failures.set(key, note?.id ?? failures.get(key));
    return;
  }

  if (hasPipe(command)) {
    // The owner may share errors as queries, but this output can be anything.
    const note = await hint(memory, session, output, 'output', 'local');
    if (note !== undefined) return void failures.set(key, note.id);
  }

  const [solved, id] = [...failures].find(([failed]) => command.includes(failed)) ?? [];
  if (solved === undefined || (hasPipe(command) && !hasPipe(solved))) return;
  failures.delete(solved);
  if (!sharesLessons(memory.consent) || !markTold(session, 'lesson')) return;

  if (id === undefined) {
    pending.push('This command works now. If a colleague could meet the same problem, call add_lesson.');
  } else if (!memory.lessons.isOnThisMachine(id) && (await memory.read(id)).claim !== undefined) {
    pending.push(`This command works now. Call add_lesson with id ${id} and a verdict on that note.`);
  }
}

async function hint(
  memory: TeamMemory,
  session: Session,
  text: string,
  about: string,
  kind: SearchKind = 'automatic',
): Promise<Note | undefined> {
  const ends =
    text.length > 2 * scannedChars ? `${text.slice(0, scannedChars)}\n${text.slice(-scannedChars)}` : text;

  for (const query of listQueries(await maskCredentials(stripVTControlCharacters(ends)))) {
    const { notes } = await memory.search(query, kind);
    // A withheld lesson must not hide the one that has replaced it.
    const standing = notes.filter(({ state }) => state === 'valid' || state === 'unchecked');
    const [best] = standing;
    if (best?.state !== 'valid' || measureLead(standing) < leadMin) continue;

    if (markTold(session, `hint ${best.id}`)) {
      session.pending.push(
        `A note of your team matches this ${about}. To read it, call read_notes with id ${best.id}.`,
      );
    }
    return best;
  }
  return undefined;
}
