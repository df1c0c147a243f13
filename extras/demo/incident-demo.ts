/** `ampmesh demo incident`: one question finds the cause of an outage on three machines. It runs only ordinary commands. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { findLocalModel } from '../../apps/llm/agent-file/local-model.ts';
import type { summariseJob } from '../../cli/ask/job-summary.ts';
import { showMarkdown } from '../../cli/ask/show-markdown.ts';
import { block, json, print } from '../../cli/terminal/screen.ts';
import type { AttachedAgent } from '../../client/connection/index.ts';
import { commandFile } from '../../node/local/own-command.ts';
import { readPackageInfo } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { DemoInit } from './demo-team.ts';
import { startLog, writeInventory, writeNotes, writeRepository } from './incident-files.ts';

type Summary = ReturnType<typeof summariseJob>;

export type Machines = ReturnType<typeof openMachines>;
type Shares = Readonly<Record<string, readonly string[]>>;

/** Another part, which runs on the same mesh before the question. */
export interface Opening {
  readonly introduction: string;
  /** Further machines, with their folders. */
  readonly shares: Shares;
  run(machines: Machines, show: (text: string) => void, signal: AbortSignal): Promise<void>;
  /** Runs after the question. Returns the summary for `--json`. */
  conclude(machines: Machines, show: (text: string) => void): Promise<object>;
  stop(): Promise<void>;
}

const question = 'Why does checkout keep failing with a timeout?';
const ownShares = { office: ['notes'], shop: ['logs'], ops: ['inventory', 'network'] } as const;
/** Announcements travel by gossip, which has no event for "known everywhere". */
const announced = { everyMs: 300, timesMax: 200 } as const;

export async function runIncidentDemo(
  { out, isJson, stopped }: DemoInit,
  open?: (root: string) => Promise<Opening>,
): Promise<void> {
  const show = (text: string) => void (isJson || print(block(text)));
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-demo-'));
  const interrupted = new AbortController();
  // The services run in the background, so every way to end the demo must stop them.
  const interrupt = () => interrupted.abort();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, interrupt);
  const machines = openMachines(root, show, interrupted.signal);
  const stopLog = startLog(join(root, 'shop/logs'));
  let opening: Opening | undefined;

  try {
    opening = await open?.(root);
    const shares = { ...ownShares, ...opening?.shares };
    writeNotes(join(root, 'office/notes'));
    writeInventory(join(root, 'ops/inventory'));
    writeRepository(join(root, 'ops/network'));
    show(
      opening?.introduction ??
        'Three nodes on this computer share notes, a growing log, a SQLite inventory and a git repository.\n',
    );
    await startMesh(machines, shares);

    if (opening !== undefined) {
      await opening.run(machines, show, interrupted.signal);
      // It may have restarted a machine.
      await awaitShares(machines, shares);
    }

    const model = await findLocalModel();
    if (model !== undefined) await machines.type('office', ['add', model.url], ['--only', model.name]);
    const asked = await machines.type(
      'office',
      ['ask', question],
      ['--json', '--out', resolve(out, 'incident')],
    );
    const summary: Summary = JSON.parse(asked);
    const chain = drawChain(summary.team?.facts ?? []);
    // Without an LLM, the answer only lists the facts of the chain.
    if (model !== undefined || chain.length === 0) show(`\n${showMarkdown(summary.answer, process.stdout)}`);
    show(['', question, ...chain, ...summary.open, ''].join('\n'));
    if (model === undefined) {
      show('If Ollama, LM Studio or llama.cpp is running, its LLM also writes an answer.');
    }

    const more = await opening?.conclude(machines, show);
    const jobs = [{ name: 'incident', ...summary }];
    if (isJson) print(json({ nodes: Object.keys(shares).length, jobs, ...more }));
    if (stopped === undefined) return;

    const home = `AMPMESH_HOME="${machines.homeOf('office')}"`;
    show(
      `Ask your own in another terminal: ${home} npx ampmesh ask "What changed?" --since 10m\nCtrl-C ends it.`,
    );
    await Promise.race([stopped, once(interrupted.signal, 'abort')]);
  } catch (error) {
    if (!interrupted.signal.aborted) throw error;
  } finally {
    stopLog();
    await Promise.all([opening?.stop(), machines.stop()]);
    rmSync(root, { recursive: true, force: true });
  }
}

async function startMesh(machines: Machines, shares: Shares): Promise<void> {
  const { type, homeOf } = machines;

  async function start(machine: string, link: readonly string[] = []): Promise<void> {
    const settings = ['port=0', 'embedder=builtin'].flatMap((setting) => ['--set', setting]);
    const address = `127.0.0.1:${await findFreePort()}`;
    await type(machine, ['up', ...link], ['--name', machine, '--detach', '--address', address, ...settings]);
    // Folders are named after their user, who is the same on all three.
    appendFileSync(join(homeOf(machine), 'service.yaml'), `owner: ${machine}\n`);
  }

  await start('office');
  const uses = String(Object.keys(shares).length - 1);
  const link = /ampmesh:join#[\w-]+/.exec(await type('office', ['invite', '--trusted', '--uses', uses]))![0];
  const joined = await Promise.allSettled(
    Object.entries(shares).map(async ([machine, folders]) => {
      if (machine !== 'office') await start(machine, [link]);
      for (const folder of folders) await type(machine, ['add', folder]);
    }),
  );
  for (const result of joined) if (result.status === 'rejected') throw result.reason;
  await awaitShares(machines, shares);
}

/** The folders of a machine that has restarted are still listed, but not yet online. */
async function awaitShares({ run }: Machines, shares: Shares): Promise<void> {
  let absent = Object.values(shares).flat();
  for (let count = 0; count < announced.timesMax; count += 1) {
    const agents: readonly AttachedAgent[] = JSON.parse(await run('office', ['agents', '--json']));
    absent = absent.filter(
      (folder) => !agents.some(({ name, isOnline }) => isOnline && name.endsWith(`/${folder}`)),
    );
    if (absent.length === 0) return;
    await sleep(announced.everyMs);
  }
  throw new AmpError('AMP-1505', `These folders did not come online in time: ${absent.join(', ')}.`);
}

/** The demo starts dozens of processes. In a clone, one build costs less than loading the source in each. */
async function prepareCommand(folder: string): Promise<string> {
  if (!import.meta.url.endsWith('.ts')) return commandFile;

  const { buildCommand } = await import('../../scripts/build-command.ts');
  const command = await buildCommand(folder);
  symlinkSync(join(readPackageInfo().root, 'node_modules'), join(folder, 'node_modules'), 'junction');
  return command;
}

/** Each machine is a folder with its own `AMPMESH_HOME`. */
function openMachines(root: string, show: (text: string) => void, signal: AbortSignal) {
  const homeOf = (machine: string) => join(root, machine, '.ampmesh');
  const used = new Set<string>();
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('AMPMESH_'));
  let command: Promise<string> | undefined;

  async function run(machine: string, words: readonly string[]): Promise<string> {
    command ??= prepareCommand(join(root, 'package'));
    const file = await command;

    used.add(machine);
    const cwd = join(root, machine);
    mkdirSync(cwd, { recursive: true });
    const env = { ...Object.fromEntries(inherited), AMPMESH_HOME: homeOf(machine) };
    const options = { cwd, env, ...(words[0] === 'ask' && { signal }) };
    const { stdout } = await promisify(execFile)(process.execPath, [file, ...words], options).catch(
      (error: { stdout: string; stderr: string }) => {
        // A partial answer is shown with what it lacks.
        if (words[0] === 'ask' && error.stdout.includes('"answer"')) return error;
        throw new AmpError(
          'AMP-1505',
          `"ampmesh ${words[0]}" failed on ${machine}: ${error.stderr}${error.stdout}`,
        );
      },
    );
    return stdout;
  }

  return {
    homeOf,
    run,
    /** Prints a command, and runs it. `flags` only fit it into one computer, or change its output. */
    type(machine: string, words: readonly string[], flags: readonly string[] = []): Promise<string> {
      signal.throwIfAborted();
      const shown = words.map((word) => (/[ #]/.test(word) ? `"${word.replace(/#.*/, '#…')}"` : word));
      show(`${machine}$ ampmesh ${shown.join(' ')}`);
      return run(machine, [...words, ...flags]);
    },
    stop: () => Promise.allSettled([...used].map((machine) => run(machine, ['down']))),
  };
}

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

/** Each fact's first line stands below the one that led to it. */
function drawChain(
  facts: NonNullable<Summary['team']>['facts'],
  from?: number,
  indent = '',
): readonly string[] {
  return facts.flatMap(({ by, text, clue }, at) => {
    const line = text.split('\n', 1)[0]!.replace(/^\S+Z /, '');
    return clue === from
      ? [`${indent}└ ${by.replace(/^.*\//, '')}: ${line}`, ...drawChain(facts, at, `${indent}  `)]
      : [];
  });
}
