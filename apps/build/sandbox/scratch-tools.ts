/** The workspace tools for `ask`, tasks and workflows. Each request gets an empty folder of its own. */
import { rm } from 'node:fs/promises';
import { createTaskFolder } from '../../host/watchdog.ts';
import type { AgentTool } from '../../llm/agent/index.ts';
import type { Sandbox } from './open-sandbox.ts';
import { runShell } from './run-shell.ts';
import { createWorkspaceTools } from './workspace-tools.ts';

/** An agent is not notified when a requester is done with it, so an unused folder is removed after this time. */
const idleMs = 30 * 60_000;
const advice =
  'The folder starts empty. Run and correct any code before you return it, include the code in your answer, and say what you ran.';

/** The tools are not confined, because they write to the disk. So private jobs do not get them. */
export function openScratchTools(sandbox: Sandbox | undefined, timeoutMs: number): readonly AgentTool[] {
  const folders = new Map<string, { cwd: string; last: Promise<unknown>; timer?: NodeJS.Timeout }>();
  const tools = createWorkspaceTools((act, { callContext: { asker, id } }) => {
    const key = `${asker} ${id}`;
    const folder = folders.get(key) ?? { cwd: createTaskFolder(), last: Promise.resolve() };
    const { cwd } = folder;
    folders.set(key, folder);
    clearTimeout(folder.timer);
    folder.timer = setTimeout(() => {
      folders.delete(key);
      rm(cwd, { recursive: true, force: true }).catch(process.emitWarning);
    }, idleMs + timeoutMs).unref();
    const result = folder.last.then(() =>
      act({ cwd, run: (command, signal) => runShell(command, { cwd, signal, sandbox, timeoutMs }) }),
    );
    folder.last = Promise.allSettled([result]);
    return result;
  });
  return tools.map((tool) =>
    tool.name === 'run' ? { ...tool, description: `${tool.description} ${advice}` } : tool,
  );
}
