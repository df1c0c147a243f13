/** What waits in an assistant's inbox, as a file for its hook. The hook cannot open the database, which the MCP server locks. */

import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, sep } from 'node:path';
import { folderOfAgents } from '../../apps/host/agent-home.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { listWaiting, type Waiting } from '../../server/assistants/reminders.ts';
import type { Assistant } from '../../server/mcp/assistant.ts';

export interface WaitingWork extends Waiting {
  readonly format: 1;
  readonly did: string;
  readonly pid: number;
  readonly project: string;
  /** The assistant's process. */
  readonly parent?: number;
}

const fileName = 'waiting.json';

/** Keeps the file up to date. Call the returned function after each tool call, because reading emits no event. */
export function publishWaitingWork(assistant: Assistant, folder: string): () => void {
  let written = '';
  function publish(): void {
    const work: WaitingWork = {
      format: 1,
      did: assistant.did,
      parent: process.ppid,
      pid: process.pid,
      project: process.cwd(),
      ...listWaiting(assistant),
    };
    if (JSON.stringify(work) === written) return;
    written = JSON.stringify(work);
    writePrivateFile(join(folder, fileName), written);
  }
  assistant.news.on('change', publish);
  publish();
  return publish;
}

/**
 * The work of the assistant in this folder. Returns `undefined` if there is none, or if several assistants there
 * cannot be told apart.
 */
export function findWaitingWork(folder: string, name: string | undefined): WaitingWork | undefined {
  const names = existsSync(folderOfAgents()) ? readdirSync(folderOfAgents()).sort() : [];
  const inside = `${realpathSync(folder)}${sep}`;
  const all = names
    .filter((candidate) => name === undefined || candidate === name || candidate.startsWith(`${name}-`))
    .map((name) => join(folderOfAgents(), name, fileName))
    .filter((file) => existsSync(file))
    .map((file) => JSON.parse(readFileSync(file, 'utf8')) as WaitingWork)
    .filter(({ format, project }) => format === 1 && inside.startsWith(`${project}${sep}`));
  const nearest = all.filter(({ project }) => all.every((other) => other.project.length <= project.length));
  const running = nearest.filter(({ pid }) => isRunning(pid));
  // At the start of a session, the hook may run before the MCP server does.
  if (running.length <= 1) return running[0] ?? nearest[0];

  const ancestors: number[] = createRequire(import.meta.url)('./ampmesh-hook.cjs').listAncestors() ?? [];
  const own = running.filter(({ parent = -1 }) => ancestors.includes(parent));
  return own.length === 1 ? own[0] : undefined;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
