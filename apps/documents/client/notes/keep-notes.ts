/** An owner's side of notes: stores them, adds them to search results, and drops those whose passages have changed. */

import type { AgentStore } from '../../../../client/connection/index.ts';
import { type Identity, isSamePerson } from '../../../../protocol/privacy/index.ts';
import type { DocumentSource, NoteKeeper, ScoredExcerpt } from '../passage.ts';
import { toWords } from '../select-evidence.ts';
import {
  correctionPrefix,
  digestText,
  findingsPerPassage,
  listedNotesMax,
  type Note,
  type NoteRequest,
  type Pointer,
} from './note.ts';

export interface NoteKeeperInit {
  readonly owner: string;
  readonly store: AgentStore;
  readonly files: NonNullable<DocumentSource['files']>;
  onNote(line: string): void;
  /** Reports that corrections have lapsed. @default onNote */
  onWarning?(line: string): void;
}

type Stored = Note & { readonly signer?: string | undefined };
type Correction = Extract<Stored, { type: 'correction' }>;

const bucket = 'notes-1';
/** Of each type. The oldest finding makes room, but nothing that a person wrote is dropped. */
const notesMax = 2_000;
/** The share of letters in common words above which two questions count as the same. */
const sameQuestionMin = 0.8;

export function keepNotes({ owner, store, files, onNote, onWarning = onNote }: NoteKeeperInit): NoteKeeper {
  const loaded = store.keys(bucket).map((id): Stored => JSON.parse(store.load(bucket, id)!));
  /** The newest first. */
  let notes = loaded.sort((a, b) => b.at - a.at);

  function remove(gone: readonly Stored[]): void {
    for (const { id } of gone) store.save(bucket, id, null);
    notes = notes.filter((note) => !gone.includes(note));
    // A note that a person wrote may quote a private file.
    if (gone.some(({ type }) => type !== 'finding')) store.compact?.();
  }

  const isUnchanged = (pointer: Pointer) =>
    pointer.owner !== owner ||
    (pointer.query === undefined
      ? files.version?.(pointer.path) === pointer.version
      : files.count(pointer.path) !== undefined);
  /** A correction outlives an edit of another part of its file. */
  const stillExists = (pointer: Pointer) =>
    pointer.query !== undefined || isUnchanged(pointer)
      ? files.count(pointer.path) !== undefined && files.version?.(pointer.path) === pointer.version
      : files.read(pointer.path).some(({ text }) => digestText(text) === pointer.digest);
  const holds = (note: Stored) =>
    note.type === 'finding'
      ? [...note.anchors, ...note.sources].every(isUnchanged)
      : note.type === 'gap' || note.anchors.every(stillExists);

  /** Points corrections to the files that now have their passages, as after a rename. */
  function followMovedFiles(): void {
    const lost = notes.filter((note): note is Correction => note.type === 'correction' && !holds(note));
    const anchors = lost
      .flatMap((note) => note.anchors)
      .filter(({ path }) => files.count(path) === undefined);
    const open = Map.groupBy(anchors, (anchor) =>
      anchor.query === undefined ? anchor.digest : anchor.version,
    );
    const moved = new Map<Pointer, Pointer>();
    for (const { file: path } of open.size === 0 ? [] : files.list({})) {
      const version = files.version?.(path);
      for (const key of [version ?? '', ...files.read(path).map(({ text }) => digestText(text))]) {
        for (const anchor of open.get(key) ?? []) moved.set(anchor, { ...anchor, path, version });
        open.delete(key);
      }
      if (open.size === 0) break;
    }
    for (const note of lost.filter((earlier) => earlier.anchors.some((anchor) => moved.has(anchor)))) {
      const followed = { ...note, anchors: note.anchors.map((anchor) => moved.get(anchor) ?? anchor) };
      store.save(bucket, note.id, JSON.stringify(followed));
      notes[notes.indexOf(note)] = followed;
    }
  }

  function add({ id, note: content }: Extract<NoteRequest, { kind: 'add-note' }>, sender: Identity): Stored {
    if (notes.some((note) => note.id === id)) throw new Error('it already has a note with this id');
    const author = content.type === 'finding' ? {} : { by: sender.person, signer: sender.signer };
    let note: Stored = { ...content, ...author, id, at: Date.now() };
    if (note.type !== 'gap' && note.anchors.some((anchor) => anchor.owner !== owner)) {
      throw new Error('the note is about the files of another owner');
    }
    const replaced = notes.filter((candidate) => replaces(note, candidate));
    if (note.type === 'correction') {
      // An answer that cited a correction names that one instead of its passages.
      const inherited = replaced.flatMap((earlier) => (earlier.type === 'correction' ? earlier.anchors : []));
      const own = note.anchors.filter(({ version }) => !version?.startsWith(correctionPrefix));
      note = { ...note, anchors: [...own, ...inherited].slice(0, 8) };
    }
    if (!holds(note)) {
      const changed =
        note.type === 'correction' ? note.anchors.find((anchor) => !stillExists(anchor)) : undefined;
      throw new Error(
        `${changed?.path.slice(-120) ?? 'a cited file'} has changed since that answer. Ask again`,
      );
    }
    const others = notes.filter((candidate) => candidate.type === note.type && !replaced.includes(candidate));
    if (others.length >= notesMax && note.type !== 'finding') {
      throw new Error(`it keeps at most ${notesMax} ${note.type}s`);
    }
    store.save(bucket, id, JSON.stringify(note));
    remove([...replaced, ...others.slice(notesMax - 1)]);
    notes.unshift(note);
    if (note.type !== 'finding') onNote(`got a ${note.type}. See \`ampmesh notes\`.`);
    return note;
  }

  function answer(request: NoteRequest, sender: Identity, isOwner: boolean): readonly Stored[] {
    if (request.kind === 'list-notes') {
      return notes.filter((note) => note.type === request.type && holds(note)).slice(0, listedNotesMax);
    }
    if (sender.limits !== undefined) throw new Error('guests cannot change its notes');
    if (request.kind === 'add-note') return [add(request, sender)];
    const found = notes.filter(({ id }) => id === request.id);
    if (!isOwner && !found.every(({ by, signer }) => isSamePerson({ person: by, signer }, sender))) {
      throw new Error('only its author or the folder’s owner may remove a note');
    }
    remove(found);
    return found;
  }

  return {
    answer: (...request) => answer(...request).map(({ signer: _signer, ...note }) => note),
    annotate(passages, query) {
      if (notes.length === 0) return passages;
      const digests = passages.map(({ text }) => digestText(text));
      const isAt = (note: Stored, at: number) =>
        note.type !== 'gap' &&
        note.anchors.some(
          (anchor) =>
            anchor.path === passages[at]!.file &&
            (anchor.query !== undefined || anchor.digest === digests[at]),
        );
      const annotated = passages.map((passage, at) => {
        const findings = notes
          .flatMap((note) => (note.type === 'finding' && isAt(note, at) && holds(note) ? [note.sources] : []))
          .slice(0, findingsPerPassage);
        return findings.length === 0 ? passage : { ...passage, findings };
      });
      const corrections = notes.flatMap((note) => {
        if (note.type !== 'correction') return [];
        const similarity = query === undefined ? 0 : compareQuestions(query, note.question);
        const anchor = passages.find((_, at) => isAt(note, at));
        const score = Math.max(anchor?.score ?? 0, similarity >= sameQuestionMin ? similarity : 0);
        return score > 0 && holds(note) ? toPassage(note, score) : [];
      });
      return [...corrections, ...annotated].sort((a, b) => b.score - a.score);
    },
    prune() {
      followMovedFiles();
      const lapsed = notes.filter((note) => !holds(note));
      remove(lapsed);
      const count = lapsed.filter(({ type }) => type === 'correction').length;
      if (count > 0) onWarning(`drops corrections whose passages were edited or deleted: ${count}`);
    },
  };
}

function replaces(note: Stored, earlier: Stored): boolean {
  if (note.type === 'finding') {
    return (
      earlier.type === 'finding' &&
      JSON.stringify([note.anchors, note.sources]) === JSON.stringify([earlier.anchors, earlier.sources])
    );
  }
  if (earlier.type !== note.type) return false;
  if (note.type === 'gap') return earlier.question === note.question && earlier.by === note.by;
  return (
    earlier.question === note.question ||
    note.anchors.some(({ version }) => version === `${correctionPrefix}${earlier.id}`)
  );
}

/** As a passage, a correction reaches every kind of requester, and is cited and checked like a document. */
function toPassage(note: Correction, score: number): ScoredExcerpt {
  const { id, at, by = 'a colleague', question, text, anchors } = note;
  const paths = [...new Set(anchors.map(({ path }) => path))];
  return {
    file: `correction by ${by}`,
    ...(paths.length > 0 && { title: `Corrects ${paths.join(', ')}` }),
    date: new Date(at).toLocaleDateString('sv'),
    version: `${correctionPrefix}${id}`,
    text: `Question: ${question}\nCorrected answer: ${text}`,
    score,
  };
}

/** The Dice coefficient of the words, weighted by their length. */
function compareQuestions(a: string, b: string): number {
  const [first, second] = [a, b].map((text) => new Set(toWords(text).split(' '))) as [
    Set<string>,
    Set<string>,
  ];
  const lengthOf = (words: Iterable<string>) => [...words].join('').length;
  const common = [...first].filter((word) => second.has(word));
  return (2 * lengthOf(common)) / (lengthOf(first) + lengthOf(second) || 1);
}
