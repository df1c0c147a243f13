/** Cuts the rows of a run's files into shards. It holds one shard in memory, and continues at any cursor. */
import { createHash } from 'node:crypto';
import { AmpError } from '../../protocol/errors.ts';
import { openInputCheck } from '../batches/check-inputs.ts';
import type { FileCursor } from '../batches/shards/stored-shards.ts';
import { isStateKey, keyAdvice } from '../batches/start-batch.ts';
import { readInputs } from '../datasets/index.ts';
import { FileError, type RunPlan, requireUnchanged } from './run-folder.ts';

export interface ReadShard {
  /** The shard's inputs, each a `StoredInput` as JSON. Only the last shard can be empty. */
  readonly inputs: readonly string[];
  readonly cursor: FileCursor;
  readonly isLast: boolean;
  /** The inputs of all files, as the sizes of those suggest that are read to their end. */
  readonly expectedCount: number | undefined;
}

/** A row that cannot become an input. Its file may be repaired. */
export class BadRowError extends FileError {}

/** Long enough to make a shard's start cheap, and short enough for its results to appear soon. */
const shardSizeDefault = 10_000;
/** So the 32 open shards fit the keepers' room for files. */
const shardCharsMax = 16 * 2 ** 20;

/**
 * @param readCount the inputs before the cursor
 * @throws BadRowError, or AmpError AMP-1502 for a file that has changed
 */
export async function* readShards(
  plan: RunPlan,
  { cursor: start, readCount }: { readonly cursor: FileCursor; readonly readCount: number },
  onNote: (note: string) => void,
): AsyncGenerator<ReadShard> {
  const { repeat = 1, shardSize = shardSizeDefault } = plan.terms;
  const countBytes = (end?: number) => plan.files.slice(0, end).reduce((sum, { size }) => sum + size, 0);
  let inputs: string[] = [];
  let charCount = 0;
  let inputCount = readCount;

  function cut(cursor: FileCursor): ReadShard {
    const finishedCount = inputCount - cursor.rowCount * repeat;
    const expectedCount =
      finishedCount > 0 ? (finishedCount * countBytes()) / countBytes(cursor.file) : undefined;
    const shard = { inputs, cursor, expectedCount, isLast: cursor.file === plan.files.length };
    inputs = [];
    charCount = 0;
    return shard;
  }

  for (let at = start.file; at < plan.files.length; at += 1) {
    let file = await requireUnchanged(plan.files[at]!);
    const skippedCount = at === start.file ? start.rowCount : 0;
    const hash = createHash('sha256');
    let rowCount = 0;

    try {
      for await (const samples of readRows(plan, file.path, onNote)) {
        const isFull = inputs.length + samples.length > shardSize || charCount >= shardCharsMax;
        if (isFull && inputs.length > 0) {
          file = await requireUnchanged(file);
          yield cut({ file: at, rowCount, digest: hash.copy().digest('hex') });
        }

        hash.update(samples[0]!);
        rowCount += 1;
        if (rowCount === skippedCount && hash.copy().digest('hex') !== start.digest) {
          throw refuseRepair(file.path);
        }
        if (rowCount <= skippedCount) continue;

        for (const sample of samples) inputs.push(sample);
        charCount += samples.length * samples[0]!.length;
        inputCount += samples.length;
      }
    } finally {
      // A file that changes while it is read shows as a bad row, or not at all.
      await requireUnchanged(file);
    }
    if (rowCount < skippedCount) throw refuseRepair(file.path);
  }
  yield cut({ file: plan.files.length, rowCount: 0 });
}

function refuseRepair(path: string): BadRowError {
  const what = `The input file ${path} has changed in rows that the run has already read.`;
  return new BadRowError(path, what, 'Restore those, and repair only the bad row.');
}

/** Yields the samples of each row. */
async function* readRows({ skill, terms }: RunPlan, path: string, onNote: (note: string) => void) {
  const { repeat = 1 } = terms;
  const findProblem = openInputCheck(skill.schemas.input);

  try {
    for await (const { place, ...row } of readInputs(path, skill, { ...terms, onNote })) {
      const problem = findProblem(row.input);
      if (problem !== undefined) {
        throw new AmpError(
          'AMP-1502',
          `${place} does not fit the skill ${skill.name} (${problem}).`,
          {},
          undefined,
          'Repair the row.',
        );
      }
      if (row.key !== undefined && !isStateKey(row.key)) {
        throw new AmpError('AMP-1502', `${place} ${keyAdvice}`);
      }

      yield repeat === 1
        ? [JSON.stringify(row)]
        : Array.from({ length: repeat }, (_, at) => JSON.stringify({ ...row, sample: at + 1 }));
    }
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    throw new BadRowError(path, error.what, error.message.slice(`${error.code} ${error.what} `.length));
  }
}
