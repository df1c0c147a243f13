/** The owner's choices in `mcp install`: asking for them, stating them, and sharing the folder of notes accordingly. */
import { mkdirSync, rmSync } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';
import { adapters } from '../../server/assistants/adapters/index.ts';
import {
  type Consent,
  type ConsentFlags,
  needsHooks,
  type ShareKind,
} from '../../server/assistants/consent.ts';
import { memoryCopiesFolder } from '../../server/assistants/notes/memory-files.ts';
import { notesFolder, notesPart, readNotesAudience } from '../../server/assistants/notes/note-folders.ts';
import { askService, hasService } from '../../server/service/service-client.ts';
import { readServiceState } from '../../server/service/service-file.ts';
import { describeUnknownNames } from '../flags/check-names.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { note, print } from '../terminal/screen.ts';

type Audience = readonly string[] | undefined;

export const usesFolder = ({ shares }: Consent) => shares.has('lessons') || shares.has('memory');
export const isFolderShared = () => hasService() && readServiceState().parts[notesPart] !== undefined;

export async function askForConsent(): Promise<ConsentFlags> {
  const shares: ShareKind[] = [];
  if (await confirm('Show the mesh which repository, branch and files your assistant works on?')) {
    shares.push('work');
  }
  if (await confirm('Publish the lessons that it writes to the whole mesh?')) shares.push('graph');
  if (shares.includes('graph') && hasService()) shares.push('lessons');

  const share = shares.join() || undefined;
  if (!(await confirm('May members of the mesh wake it when it is idle? That spends your tokens.'))) {
    return { share };
  }
  const isAuto = await confirm(
    'Also in a mode that runs commands without asking you, as Codex and opencode do by default?',
  );
  return { share, wake: 'all', wakeAuto: isAuto || undefined };
}

/** @throws AmpError AMP-1502 for choices that would not have the effect that they state */
export async function checkConsent(consent: Consent, audience: Audience, hasHooks: boolean): Promise<void> {
  const { shares, wakers } = consent;
  if (audience !== undefined && (!usesFolder(consent) || shares.has('graph'))) {
    throw new AmpError(
      'AMP-1502',
      '--with limits --share lessons and memory. It cannot limit graph, which every node stores.',
    );
  }
  if (shares.has('graph') && readNotesAudience() !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `This machine's lessons are only for ${readNotesAudience()!.join(', ')}, and --share graph would publish them to every node.`,
      {},
      undefined,
      `Leave out graph, or first run "ampmesh access set ${notesPart} --open".`,
    );
  }
  if (!hasHooks && needsHooks(consent)) {
    throw new AmpError('AMP-1502', '--wake, and sharing work, memory or queries, need the hooks.');
  }
  if (usesFolder(consent) && !hasService()) {
    throw new AmpError(
      'AMP-1502',
      'Sharing lessons or memory files needs the service, which is not set up.',
      {},
      undefined,
      'Run "ampmesh up" first.',
    );
  }

  const names = [...(audience ?? []), ...wakers.filter((name) => name !== 'all' && name !== 'me')];
  if (names.length === 0 || (await askService())?.node.state !== 'running') return;
  const problem = await describeUnknownNames(names);
  if (problem !== undefined) throw new AmpError('AMP-1502', `Nothing was written. ${problem}`);
}

/** Describes what an assistant will do with this consent, and what it cannot do. */
export function describeConsent(product: string, consent: Consent, given: Audience): readonly string[] {
  const adapter = adapters[product];
  const audience = given ?? readNotesAudience();
  const readers = audience?.join(', ') ?? 'the whole mesh';
  const ifHooks = (line: string, kind: string) =>
    adapter ? line : `It has no hooks, so it shares no ${kind}.`;

  const lines: Readonly<Record<ShareKind, string>> = {
    work: ifHooks(
      'The whole mesh sees its repository, branch, current work and the names of the files that it edits.',
      'work',
    ),
    lessons: `Its new lessons are shared with ${readers}.`,
    graph: 'Its new lessons are published to the knowledge graph, which every node stores.',
    memory: adapter?.listMemoryFiles
      ? `Its memory files are shared with ${readers}.`
      : 'It has no memory files to share.',
    queries: ifHooks(
      "Parts of your prompts and of error output go to colleagues' notes, with credentials masked.",
      'queries',
    ),
  };
  const shared = [...consent.shares].map((kind) => lines[kind]);

  return [
    ...(shared.length > 0
      ? shared
      : ['It shares nothing by itself. To change that, add --share work,lessons,graph.']),
    adapter?.wake === undefined
      ? 'It cannot be woken, so mail waits for its next turn.'
      : describeWaking(consent),
  ];
}

function describeWaking({ wakers, dailyWakes, wakesInAutoMode }: Consent): string {
  if (wakers.length === 0) return 'Nobody may wake it. To change that, add --wake all, or name people.';
  const mode = wakesInAutoMode
    ? 'That includes modes that run commands without asking you.'
    : 'In a mode that runs commands without asking you, it is not woken unless you add --wake-auto.';
  return `It may be woken by ${wakers.join(', ')}, up to ${dailyWakes} times a day by each person. ${mode}`;
}

export function prepareMemoryCopies(product: string, isShared: boolean): void {
  if (isShared) mkdirSync(memoryCopiesFolder(product), { recursive: true, mode: 0o700 });
  else rmSync(memoryCopiesFolder(product), { recursive: true, force: true });
}

export async function shareFolder(audience: Audience): Promise<void> {
  const { addFolder } = await import('../../server/service/index.ts');
  mkdirSync(notesFolder('shared'), { recursive: true, mode: 0o700 });
  const { problem } = await addFolder(notesFolder('shared'), {
    name: notesPart,
    with: audience && [...audience],
    open: audience === undefined,
  });
  if (problem === undefined) return print(`The service shares ${notesFolder('shared')} as ${notesPart}.`);

  process.exitCode = exitCodes.failure;
  note(`The part ${notesPart} was added, but it fails: ${problem}`);
}

export async function unshareFolder(): Promise<void> {
  const { removePart } = await import('../../server/service/index.ts');
  await removePart(notesPart);
  print(`The notes in ${notesFolder()} are no longer shared. Published lessons stay in the knowledge graph.`);
}
