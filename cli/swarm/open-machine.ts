/** The sandboxes and the workers with which this machine takes part in a search. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, resolve, sep } from 'node:path';
import { checkAcpCommand } from '../../apps/build/acp-session.ts';
import { readPath } from '../../apps/build/board/board.ts';
import { openGpus } from '../../apps/build/sandbox/index.ts';
import { openBuilder, openWorkspace, readBuilderFile } from '../../apps/launch/yaml/open-builder.ts';
import { type Editor, editWithAcp, editWithLlm, editWithProgram } from '../../apps/swarm/host/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readCount } from '../board/plan-build.ts';
import { readSandboxFlags } from '../board/sandbox-flags.ts';
import { note } from '../terminal/screen.ts';
import { readTimeoutMs, type SearchFlags } from './search-flags.ts';

export type Machine = Awaited<ReturnType<typeof openMachine>>;

/** The sandbox has a home folder of its own. */
const expandHome = (command: string) => command.replaceAll(/(?<=\s|^)~(?=\/)/g, () => `"${homedir()}"`);

/** The files and folders that the owner's own command names by their absolute path. */
function listPaths(command = ''): string[] {
  return (expandHome(command).match(/(?:"[^"]*"|'[^']*'|[^\s"';&|<>=()])+/g) ?? [])
    .map((word) => word.replaceAll(/["']/g, ''))
    .filter(
      (path) =>
        isAbsolute(path) &&
        dirname(path) !== path &&
        !/^\/(dev|proc|usr|s?bin|workspace)\b|^\/tmp\/?$/.test(path),
    );
}

const listNamedPaths = (command?: string) => listPaths(command).filter((path) => existsSync(path));

/** The real path of each data folder by its name in the repository. `top` is where a bare name lies. */
export function readMounts({ mount = [] }: SearchFlags, top = '.'): Record<string, string> {
  return Object.fromEntries(
    mount.map((entry) => {
      const [given, ...source] = entry.split('=');
      const name = readPath(given!);
      const path =
        source.length > 0 ? resolve(source.join('=').replace(/^~(?=\/)/, homedir())) : resolve(top, name);
      if (/^\.(git(\/|$)|$)/.test(name) || !statSync(path, { throwIfNoEntry: false })?.isDirectory()) {
        throw new AmpError('AMP-1502', `--mount needs a data folder, which ${entry} is not.`);
      }
      return [name, realpathSync(path)];
    }),
  );
}

export async function openMachine(
  agent: Agent,
  flags: SearchFlags,
  holdout: string | undefined,
  signal: AbortSignal,
  clone?: string,
) {
  const gpus = flags.gpu && openGpus(flags.gpu);
  const mounts = readMounts(flags, clone);
  const count = readCount(
    '--workers',
    flags.workers ?? String(gpus?.count ?? (flags.acp === undefined ? 3 : 1)),
    64,
  );
  const file = readBuilderFile(flags.agent, note);
  let shared: readonly string[] = [];
  const open = (command?: string) =>
    openWorkspace(file, flags.agent, (given) => {
      const settings = readSandboxFlags(flags, given);
      shared = settings.read ?? [];
      return { ...settings, mounts, read: [...shared, ...listNamedPaths(command)] };
    });
  const opened = await open();
  const workspace = { ...opened, timeoutMs: Math.max(opened.timeoutMs, readTimeoutMs(flags) ?? 0) };
  if (flags.mount !== undefined && workspace.sandbox === undefined) {
    throw new AmpError(
      'AMP-1502',
      '--mount needs the sandbox. Without it, name the data by its absolute path.',
    );
  }
  const visible = [...shared, ...Object.values(mounts), ...listNamedPaths(flags.worker)].filter((path) =>
    existsSync(path),
  );
  const leaked = listNamedPaths(holdout).find((path) =>
    visible.some((visiblePath) => (realpathSync(path) + sep).startsWith(realpathSync(visiblePath) + sep)),
  );
  if (leaked !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `Workers could read ${leaked}, which --holdout names. Keep it out of --read, --mount and --worker.`,
    );
  }
  for (const path of listPaths(flags.worker).filter((path) => !existsSync(path))) {
    note(`Warning: --worker names ${path}, which does not exist.`);
  }
  if (/(?:^|[\s"'])\.\.\//.test(flags.worker ?? '')) {
    note(
      'Warning: --worker runs in a fresh checkout. Name files outside the repository by their absolute paths.',
    );
  }
  let stop = (): void => undefined;

  async function openEditor(): Promise<Editor> {
    if (flags.worker !== undefined) {
      return editWithProgram(expandHome(flags.worker), (await open(flags.worker)).sandbox);
    }
    if (flags.acp !== undefined) {
      return checkAcpCommand(flags.acp, agent.name).then(() => editWithAcp(flags.acp!, note));
    }
    const builder = await openBuilder(agent, file, {
      ...workspace,
      path: flags.agent,
      callsAtOnce: count,
      onProblem: note,
    });
    stop = builder.stop;
    return editWithLlm(builder);
  }

  const hidden =
    holdout === undefined
      ? undefined
      : { command: expandHome(holdout), sandbox: (await open(holdout)).sandbox };
  const editors: Editor[] = count === 0 ? [] : Array(count).fill(await openEditor());
  return { workspace, gpus, editors, signal, stop, holdout: hidden };
}
