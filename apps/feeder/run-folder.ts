/** The folder of a run: its plan, and one file of results for each shard. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { SkillContract } from '../../client/internal.ts';
import { writePrivateFile } from '../../node/internal.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { BatchInput } from '../batches/read-batch.ts';
import type { ReadShardFile } from '../batches/shards/list-shard-inputs.ts';
import type { Shard, ShardedOrder } from '../batches/shards/stored-shards.ts';
import type { ReadInputsInit } from '../datasets/index.ts';

export interface InputFile {
  readonly path: string;
  readonly size: number;
  readonly mtimeMs: number;
  readonly sha256: string;
}

/** How rows become inputs. */
export interface ReadTerms extends Omit<ReadInputsInit, 'onNote'> {
  readonly repeat?: number | undefined;
  /** The most inputs of a shard. */
  readonly shardSize?: number | undefined;
}

export interface RunPlan {
  readonly id: string;
  readonly run: string;
  /** The skill as it was at the start, so that every feeder makes the same inputs of a row. */
  readonly skill: Pick<SkillContract, 'name' | 'schemas'>;
  readonly terms: ReadTerms;
  readonly files: readonly InputFile[];
}

/** A file keeps the run from going on, until its user acts. */
export class FileError extends AmpError {
  readonly path: string;

  constructor(path: string, what: string, todo?: string) {
    super('AMP-1502', what, { path }, undefined, todo);
    this.path = path;
  }
}

type Place = Pick<ShardedOrder, 'folder' | 'plan'>;

/** Readers of data sets skip a file whose name begins with a dot. */
const pathOfPlan = (folder: string) => join(folder, '.ampmesh-run.json');

export const pathOfShard = (folder: string, { index }: Pick<Shard, 'index'>) =>
  join(folder, `part-${String(index).padStart(6, '0')}.jsonl`);

export const hasShardFiles = (folder: string) =>
  existsSync(folder) && readdirSync(folder).some((name) => /^part-\d+\.jsonl$/.test(name));

export function readPlan(folder: string): RunPlan | undefined {
  return existsSync(pathOfPlan(folder)) ? JSON.parse(readFileSync(pathOfPlan(folder), 'utf8')) : undefined;
}

export function writePlan(folder: string, plan: RunPlan): void {
  writePrivateFile(pathOfPlan(folder), JSON.stringify(plan));
}

/** The plan can name many files, and a list of results asks for each shard. */
const knownFolders = new WeakSet<Place>();

/** Whether this machine can feed the run, and read its results. */
export function hasRunFolder(place: Place): boolean {
  if (!knownFolders.has(place) && readPlan(place.folder)?.id === place.plan) knownFolders.add(place);
  return knownFolders.has(place);
}

export const readShardFile: ReadShardFile = (order, shard) =>
  hasRunFolder(order) ? listResults(pathOfShard(order.folder, shard)) : undefined;

/** @throws AmpError AMP-1502 if the file is missing */
export async function* listResults(path: string): AsyncGenerator<BatchInput> {
  // The readers of tables load slowly, and most looks at a run need none.
  const { openDataset } = await import('../datasets/index.ts');
  const { rows } = await openDataset(path, { format: 'jsonl', encoding: 'utf-8', onNote: () => undefined });
  for await (const { value } of rows) yield value as BatchInput;
}

export async function describeFile(path: string): Promise<InputFile> {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (!stats?.isFile()) throw new FileError(path, `${path} is missing, or is no regular file.`);

  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return { path, size: stats.size, mtimeMs: stats.mtimeMs, sha256: hash.digest('hex') };
}

/** Returns the file as it is now. It is read only if its time has changed. @throws AmpError AMP-1502 if its content has */
export async function requireUnchanged(file: InputFile): Promise<InputFile> {
  const { size, mtimeMs } = statSync(file.path, { throwIfNoEntry: false }) ?? {};
  if (size === file.size && mtimeMs === file.mtimeMs) return file;

  const current = size === file.size ? await describeFile(file.path) : undefined;
  if (current?.sha256 === file.sha256) return current;
  throw refuseChange(file.path, size === undefined ? 'has been removed' : 'has changed');
}

export function refuseChange(path: string, how: string): FileError {
  const todo = 'Restore the inputs, or start a new run with another name and folder.';
  return new FileError(path, `The input file ${path} ${how} since the run began.`, todo);
}
