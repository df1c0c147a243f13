/** An owner's access log: one file of JSON lines for each day, in the agent's folder. */
import { appendFileSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { folderOfAgents } from '../../host/agent-home.ts';
import { type DocumentAccess, groupAccess, type SharedFolderAccess } from '../client/index.ts';
import { readAudienceFile } from './audience-file.ts';

export interface AccessFilter {
  /** The number of questions, each with all of its entries. */
  readonly limit: number;
  readonly sinceMs?: number | undefined;
  readonly person?: string | undefined;
}

export const keepLogDaysDefault = 90;
const dayMs = 86_400_000;
const fileOf = (atMs: number) => `access-${new Date(atMs).toISOString().slice(0, 10)}.jsonl`;
const listFiles = (agentFolder: string) => globSync('access-*.jsonl', { cwd: agentFolder }).sort();

export function openAccessLog(agentFolder: string, keepDays = keepLogDaysDefault) {
  function prune(): void {
    const oldest = fileOf(Date.now() - keepDays * dayMs);
    for (const name of listFiles(agentFolder))
      if (name < oldest) rmSync(join(agentFolder, name), { force: true });
  }
  prune();
  const timer = setInterval(prune, dayMs / 24).unref();
  return {
    record: (access: DocumentAccess) =>
      appendFileSync(join(agentFolder, fileOf(access.at)), `${JSON.stringify(access)}\n`, { mode: 0o600 }),
    close: () => clearInterval(timer),
  };
}

export function readAccess(name: string, { limit, sinceMs = 0, person }: AccessFilter): SharedFolderAccess {
  const folder = join(folderOfAgents(), name);
  let entries: DocumentAccess[] = [];
  let damagedCount = 0;
  for (const file of listFiles(folder).reverse()) {
    if (groupAccess(entries).length > limit || file < fileOf(sinceMs)) break;
    const lines = readFileSync(join(folder, file), 'utf8').split('\n').filter(Boolean);
    const ofDay = lines.flatMap((line) => {
      try {
        return JSON.parse(line) as DocumentAccess;
      } catch {
        damagedCount += 1;
        return [];
      }
    });
    entries = [
      ...ofDay.filter((one) => one.at >= sinceMs && (person ?? one.person) === one.person),
      ...entries,
    ];
  }
  const { rule } = readAudienceFile(folder)!;
  const groups = groupAccess(entries);
  const shown = new Set(groups.slice(-limit).flat());
  return {
    name,
    rule,
    entries: entries.filter((one) => shown.has(one)),
    hasMore: groups.length > limit,
    damagedCount,
  };
}
