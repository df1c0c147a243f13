/** The table of part kinds. Each is loaded on first use, so that the supervisor stays small. */
import { AmpError } from '../../protocol/errors.ts';
import type { PartKind } from './part-kind.ts';
import type { PartEntry } from './service-file.ts';

/** The key is the field that names the kind in the state file, and that holds the part's target. */
export const partKinds: Readonly<Record<string, () => Promise<PartKind<unknown>>>> = {
  folder: async () => (await import('./parts/folder-part.ts')).folderPart,
  agent: async () => (await import('./parts/agent-part.ts')).agentPart,
  models: async () => (await import('./parts/models-part.ts')).modelsPart,
  serve: async () => (await import('./parts/serve-part.ts')).servePart,
  mcp: async () => (await import('./parts/mcp-part.ts')).mcpPart,
  feed: async () => (await import('./parts/feed-part.ts')).feedPart,
  source: async () => (await import('./parts/source-part.ts')).sourcePart,
  postgres: async () => (await import('./parts/postgres-part.ts')).postgresPart,
  deployer: async () => (await import('./parts/deployer-part.ts')).deployerPart,
  slurm: async () => (await import('./parts/slurm-part.ts')).slurmPart,
};

/** `run` is an `ampmesh` command, such as a queue worker. Such a part has a process of its own. */
const kindNames = [...Object.keys(partKinds), 'run'];

export const unknownKind = `It needs one of these fields: ${kindNames.join(', ')}.`;

/** The first field of an entry that names a kind decides. */
export function describeEntry(entry: PartEntry): { readonly kind: string; readonly target: string } {
  const kind = Object.keys(entry).find((field) => kindNames.includes(field));
  return { kind: kind ?? 'unknown', target: kind === undefined ? '' : [entry[kind]].flat().join(' ') };
}

/** For `status`: says so if the part is a command or an A2A agent that runs only for a question that names it. */
export function describeEffects({ run }: PartEntry): { readonly summary?: string } {
  const words = Array.isArray(run) ? run.map(String) : [];
  const flags = (words.includes('--') ? words.slice(0, words.indexOf('--')) : words).map(
    (word) => word.split('=')[0],
  );
  const hasAny = (...names: string[]) => names.some((name) => flags.includes(name));

  const hasEffects =
    words[1] === 'run' && hasAny('--can', '--a2a') && !hasAny('--read-only', '--pure', '--acp');
  return hasEffects
    ? { summary: 'may have effects, so a question must name it. If it has none, add it with --read-only' }
    : {};
}

/** Whether questions can read the part's data. */
export const isShare = (entry: PartEntry) =>
  ['folder', 'source', 'postgres'].includes(describeEntry(entry).kind);

/** A part that shares models stops after the others, because their last work may need its models. */
export const sharesModels = (entry: PartEntry) => ['models', 'serve'].includes(describeEntry(entry).kind);

/**
 * Loads the kind of an entry and checks its settings.
 * @throws AmpError AMP-1501, or the error of the kind's own check
 */
export async function openPart({ isolate: _, secrets: __, open: ___, ...entry }: PartEntry) {
  const kind = await partKinds[describeEntry(entry).kind]?.();
  if (kind === undefined) throw new AmpError('AMP-1501', unknownKind);
  const read = kind.schema.safeParse(entry);
  if (read.success) return { kind, settings: read.data };
  const { path, message } = read.error.issues[0]!;
  throw new AmpError('AMP-1501', `${path.length > 0 ? `${path.join('.')}: ` : ''}${message}.`);
}
