/** An owner's access log: one file of JSON lines for each day, in the agent's folder. */
import { appendFileSync, existsSync, globSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { isDiskFullError } from '../../../node/internal.ts';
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
/** On a full disk, this many entries wait in memory. Further requests fail. */
const waitingMax = 10_000;
const retryMs = 2_000;
const dayMs = 86_400_000;
const fileOf = (atMs: number) => `access-${new Date(atMs).toISOString().slice(0, 10)}.jsonl`;
const listFiles = (agentFolder: string) => globSync('access-*.jsonl', { cwd: agentFolder }).sort();

export function openAccessLog(agentFolder: string, keepDays = keepLogDaysDefault) {
  function prune(): void {
    const oldest = fileOf(Date.now() - keepDays * dayMs);
    for (const name of listFiles(agentFolder)) {
      if (name < oldest) rmSync(join(agentFolder, name), { force: true });
    }
  }
  prune();
  const timer = setInterval(prune, dayMs / 24).unref();
  const waiting: DocumentAccess[] = [];
  let retryTimer: NodeJS.Timeout | undefined;

  function append(access: DocumentAccess): void {
    const file = join(agentFolder, fileOf(access.at));
    const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
    try {
      appendFileSync(file, `${JSON.stringify(access)}\n`, { mode: 0o600 });
    } catch (error) {
      // Half a line would spoil the next one.
      if (isDiskFullError(error) && existsSync(file)) truncateSync(file, size);
      throw error;
    }
  }

  function appendWaiting(): void {
    for (; waiting.length > 0; waiting.shift()) append(waiting[0]!);
    clearInterval(retryTimer);
    retryTimer = undefined;
  }

  function retry(): void {
    try {
      appendWaiting();
    } catch {
      // The next request gets the error, if the disk is not merely full.
    }
  }

  return {
    record(access: DocumentAccess): void {
      try {
        appendWaiting();
        append(access);
      } catch (error) {
        if (!isDiskFullError(error) || waiting.length >= waitingMax) throw error;
        waiting.push(access);
        retryTimer ??= setInterval(retry, retryMs).unref();
      }
    },
    close(): void {
      retry();
      clearInterval(retryTimer);
      clearInterval(timer);
    },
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
      ...ofDay.filter((access) => access.at >= sinceMs && (person ?? access.person) === access.person),
      ...entries,
    ];
  }
  const { rule } = readAudienceFile(folder)!;
  const groups = groupAccess(entries);
  const shown = new Set(groups.slice(-limit).flat());
  return {
    name,
    rule,
    entries: entries.filter((entry) => shown.has(entry)),
    hasMore: groups.length > limit,
    damagedCount,
  };
}
