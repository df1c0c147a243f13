/** Controls the servers of `mock-vllm.ts`, wherever they run. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writePrivateFile } from '../../../node/local/private-file.ts';
import type { MockEntry, MockRules } from './mock-vllm.ts';

export function openMockVllm(folder: string, first: MockRules = {}) {
  const log = join(folder, 'log.jsonl');
  const setRules = (rules: MockRules) => writePrivateFile(join(folder, 'rules.json'), JSON.stringify(rules));
  setRules(first);

  return {
    command: `${process.execPath} ${join(import.meta.dirname, 'mock-vllm.ts')} {port} ${folder}`,
    setRules,
    list(kind: MockEntry['kind']): MockEntry[] {
      const lines = existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : [];
      return lines.map((line): MockEntry => JSON.parse(line)).filter((entry) => entry.kind === kind);
    },
  };
}
