/** What waits in an assistant's inbox, as a file for its hook. The hook cannot open the database, which the MCP server locks. */
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join, sep } from 'node:path';
import { folderOfAgents } from '../../apps/host/agent-home.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import type { Assistant } from '../../server/mcp/assistant.ts';

export interface WaitingWork {
  readonly format: 1;
  readonly did: string;
  readonly pid: number;
  readonly project: string;
  /** Ids of unread messages, and of ended jobs whose result the assistant has not seen. */
  readonly unread: readonly string[];
  readonly endedJobs: readonly string[];
}

const fileName = 'waiting.json';

/** Keeps the file up to date. Call the returned function after each tool call, because reading emits no event. */
export function publishWaitingWork({ did, messages, jobs, news }: Assistant, folder: string): () => void {
  let written = '';
  function publish(): void {
    const work: WaitingWork = {
      format: 1,
      did,
      pid: process.pid,
      project: process.cwd(),
      unread: messages.listUnread().map(({ id }) => id),
      endedJobs: jobs
        .list()
        .flatMap(({ id, state, isShown }) => (state === 'running' || isShown ? [] : [id])),
    };
    if (JSON.stringify(work) === written) return;
    written = JSON.stringify(work);
    writePrivateFile(join(folder, fileName), written);
  }
  news.on('change', publish);
  publish();
  return publish;
}

/** The work of the assistant in this folder. Returns `undefined` if there is none, or if several run there. */
export function findWaitingWork(folder: string, name: string | undefined): WaitingWork | undefined {
  const names = existsSync(folderOfAgents()) ? readdirSync(folderOfAgents()).sort() : [];
  const inside = `${realpathSync(folder)}${sep}`;
  const all = names
    .filter((one) => name === undefined || one === name || one.startsWith(`${name}-`))
    .map((one) => join(folderOfAgents(), one, fileName))
    .filter((file) => existsSync(file))
    .map((file) => JSON.parse(readFileSync(file, 'utf8')) as WaitingWork)
    .filter(({ format, project }) => format === 1 && inside.startsWith(`${project}${sep}`));
  const nearest = all.filter(({ project }) => all.every((other) => other.project.length <= project.length));
  const running = nearest.filter(({ pid }) => isRunning(pid));
  // At the start of a session, the hook may run before the MCP server does.
  return running.length > 1 ? undefined : (running[0] ?? nearest[0]);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
