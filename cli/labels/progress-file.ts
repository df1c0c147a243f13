/** The results so far of one labelling run. A later run with the same question continues from them. */

import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeOutFolder } from '../../apps/host/out-folder.ts';
import type { LabelledItem } from '../../protocol/job/labels.ts';
import type { Unit } from './list-units.ts';

/** One voter's reply to the item at position `part` of a unit. */
export interface UnitReply {
  readonly part: number;
  readonly by: string;
  readonly text: string;
}

export type ProgressFile = ReturnType<typeof openProgressFile>;

const keyOf = ({ place, digest }: Unit) => `${digest} ${place}`;

/** `run` is a digest of the question and its options. With `isFresh`, earlier results are discarded. */
export function openProgressFile(out: string, run: string, isFresh: boolean) {
  const path = join(out, `.labels-${run.slice(0, 16)}.jsonl`);
  makeOutFolder(out);
  if (isFresh) rmSync(path, { force: true });
  const done = new Map<string, readonly LabelledItem[]>();
  const replies = new Map<string, readonly UnitReply[]>();
  const addReply = (key: string, reply: UnitReply) => replies.set(key, [...(replies.get(key) ?? []), reply]);
  const append = (entry: object) => appendFileSync(path, `\n${JSON.stringify(entry)}`, { mode: 0o600 });
  for (const line of existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []) {
    try {
      const { key, items, reply } = JSON.parse(line);
      if (reply !== undefined) addReply(key, reply);
      else if (!done.has(key)) done.set(key, items);
    } catch (error) {
      // The line is empty, or a crash has cut it off. Its unit is done again.
      if (!(error instanceof SyntaxError)) throw error;
    }
  }
  return {
    find: (unit: Unit) => done.get(keyOf(unit)),
    listReplies: (unit: Unit) => replies.get(keyOf(unit)) ?? [],
    saveReply(unit: Unit, reply: UnitReply): void {
      append({ key: keyOf(unit), reply });
      addReply(keyOf(unit), reply);
    },
    save(results: ReadonlyMap<Unit, readonly LabelledItem[]>): void {
      const lines = [...results].map(([unit, items]) => `\n${JSON.stringify({ key: keyOf(unit), items })}`);
      appendFileSync(path, lines.join(''), { flush: true, mode: 0o600 });
      for (const [unit, items] of results) done.set(keyOf(unit), items);
    },
    remove: () => rmSync(path, { force: true }),
  };
}
