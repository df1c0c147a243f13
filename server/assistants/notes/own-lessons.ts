/** The lessons that one assistant has written: where each may go, and its withdrawal when it no longer holds. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { readLabel } from '../../../apps/documents/client/index.ts';
import { maskCredentials } from '../../../apps/masking/credentials.ts';
import type { AgentStore } from '../../../client/connection/index.ts';
import { writePrivateFile } from '../../../node/local/private-file.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { coversRule, type Label } from '../../../protocol/privacy/index.ts';
import type { Assistant } from '../../mcp/assistant.ts';
import type { Consent } from '../consent.ts';
import { findWithholding, type Workspace } from '../workspace.ts';
import { checkCitations, cite, digestOf } from './lesson.ts';
import { claimUnlessErased, eraseClaim, findClaim, isDisputed, toClaim } from './lesson-claims.ts';
import {
  labelFile,
  lessonFile,
  notesFolder,
  readLessonLabel,
  readNotesAudience,
  readNotesRule,
  type Shelf,
  shelves,
} from './note-folders.ts';

export interface LessonsInit {
  readonly assistant: Assistant;
  readonly consent: Consent;
  readonly workspace: Workspace;
  readonly store: AgentStore;
}

/** What the owner allowed when the lesson was written. Later consent does not cover the lesson. */
interface Placement {
  readonly shelf: Shelf;
  readonly isPublished: boolean;
}

const bucket = 'mcp-lessons-1';
const lessonsMax = 1_000;

export function openOwnLessons({ assistant, consent, workspace, store }: LessonsInit) {
  const findShelf = (id: string) => shelves.find((shelf) => existsSync(lessonFile(shelf, id)));
  let reviewing: Promise<void> | undefined;

  function move(id: string, wanted: Shelf): void {
    const now = findShelf(id);
    if (now === undefined || now === wanted) return;
    mkdirSync(notesFolder(wanted), { recursive: true, mode: 0o700 });
    renameSync(lessonFile(now, id), lessonFile(wanted, id));
  }

  /** Brings a lesson's folder and claim in line with its cited files and its votes. */
  async function settle(id: string): Promise<void> {
    const agent = await assistant.agent(false);
    const claim = await findClaim(agent, id);
    const saved = store.load(bucket, id);
    if (!saved) return;

    const { shelf, isPublished }: Placement = JSON.parse(saved);
    const now = findShelf(id);
    const text = now && readFileSync(lessonFile(now, id), 'utf8');
    const state = text === undefined ? 'changed' : checkCitations(workspace, text);
    // An assistant with a fixed name may be open in another project.
    if (state === 'unchecked') return;

    move(id, state === 'changed' || isDisputed(claim) ? 'withheld' : shelf);

    // A file that the user has edited is no longer the text on which others have voted.
    const hasText = isPublished && state === 'valid' && digestOf(text!) === id;
    const next = toClaim(id, hasText ? text : undefined);
    const isOutdated = claim === undefined || (claim.author === agent.did && claim.body.text !== next.text);
    // Every node stores a claim, and its id is a digest of the text.
    const hasClaim = isPublished || (shelf !== 'private' && readLessonLabel(id).length === 0);
    const isErased = hasClaim && isOutdated && !(await claimUnlessErased(agent, next));
    if (isErased) move(id, 'withheld');
    if (now === undefined && claim?.author === agent.did) await eraseClaim(agent, claim);
    if (now === undefined || isErased) store.save(bucket, id, null);
  }

  async function settleAll(): Promise<void> {
    for (const id of [...store.keys(bucket)]) await settle(id);
  }

  /** The shared notes must have no reader whom a source of the label lacks. */
  async function findLabelFault(label: Label): Promise<string | undefined> {
    const sources = await readLabel(await assistant.agent(), { label });
    const source = sources.find(({ rule }) => rule === undefined || !coversRule(rule, readNotesRule()));
    if (source === undefined) return undefined;
    const remedy = source.rule
      ? `. Your user can limit them: ampmesh mcp install --share lessons --with ${source.rule.audience}`
      : '';
    return `you have read the private source ${source.name}, and this machine's notes have other readers${remedy}`;
  }

  function place(isWithheld: boolean): Placement {
    const isPublished = !isWithheld && consent.shares.has('graph') && readNotesAudience() === undefined;
    if (!isWithheld && consent.shares.has('lessons')) return { shelf: 'shared', isPublished };
    return { shelf: isPublished ? 'published' : 'private', isPublished };
  }

  return {
    /** @throws AmpError AMP-1502 for a file that cannot be cited */
    async add(problem: string, fix: string, files: readonly string[]) {
      if ([...store.keys(bucket)].length >= lessonsMax) {
        throw new AmpError(
          'AMP-1502',
          `An assistant keeps up to ${lessonsMax} lessons. Delete some in ${notesFolder()}.`,
        );
      }

      const citations = await Promise.all(files.map((file) => cite(workspace, file)));
      const body = await maskCredentials(`${problem}\n\n${fix}`);
      const text = `${[body, ...citations.map(({ line }) => line)].join('\n\n')}\n`;
      const id = digestOf(text);

      const label = assistant.label.read();
      if (label.length > 0) writePrivateFile(labelFile(id), JSON.stringify(label));
      const withholding =
        (await findLabelFault(label)) ??
        [undefined, ...citations]
          .map((citation) => findWithholding(workspace, citation?.path, { rule: readNotesRule() }))
          .find(Boolean);
      const placement = place(withholding !== undefined);
      writePrivateFile(lessonFile(findShelf(id) ?? placement.shelf, id), text);
      store.save(bucket, id, JSON.stringify(placement));
      await settle(id);
      return { id, withholding, isPublished: placement.isPublished, shelf: findShelf(id) };
    },

    isOnThisMachine: (id: string) => findShelf(id) !== undefined,

    /** Returns false if another assistant wrote it. That one withdraws the claim at its next review. */
    async remove(id: string): Promise<boolean> {
      const isAuthor = Boolean(store.load(bucket, id));
      for (const shelf of shelves) rmSync(lessonFile(shelf, id), { force: true });
      await settle(id);
      return isAuthor;
    },

    review(): Promise<void> {
      reviewing ??= settleAll().finally(() => {
        reviewing = undefined;
      });
      return reviewing;
    },
  };
}
