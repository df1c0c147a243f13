/** The process that runs one version of the TypeScript agents. A reload replaces it, which also ends its timers. */
import { registerHooks } from 'node:module';
import { createInterface } from 'node:readline';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type AgentDefinition, type RunningAgent, startAgents } from '../../../client/define/index.ts';
import { listExportedAgents } from '../../../protocol/study.ts';
import { countCalls } from './count-calls.ts';
import { eventMark, type HostCommand, type HostEvent, type ReplicaStart } from './host-protocol.ts';

const isBuilt = import.meta.url.endsWith('.js');
const ownClient = new URL(isBuilt ? '../../../lib/client.js' : '../../../client/index.ts', import.meta.url)
  .href;
const ownRoot = new URL('../../../', import.meta.url).href;
const files = new Set<string>();
let definitions: readonly AgentDefinition[] = [];
let running: readonly RunningAgent[] = [];
let isOnTrial = false;

function emit(event: HostEvent): Promise<void> {
  const { stdout: output } = process;
  return new Promise((resolve) => output.write(`${eventMark}${JSON.stringify(event)}\n`, () => resolve()));
}

/** The error, with the frames of its stack that are in the user's files. */
function describe(error: unknown): string {
  const lines = String((error instanceof Error && error.stack) || error).split('\n');
  const isShown = (line: string) =>
    !/^\s+at /.test(line) || [...files].some((file) => line.includes(pathToFileURL(file).href));
  return lines
    .filter(isShown)
    .join('\n')
    .replaceAll(`${pathToFileURL(process.cwd())}/`, '');
}

/** Lets a file run without a project: it gets this release's client, and its zod unless the project has one. */
function useOwnLibraries(): void {
  registerHooks({
    resolve(specifier, context, next) {
      if (specifier === 'ampmesh/client') return { url: ownClient, shortCircuit: true };
      try {
        return next(specifier, context);
      } catch (error) {
        if (specifier !== 'zod') throw error;
        return next(specifier, { ...context, parentURL: ownRoot });
      }
    },
    load(url, context, next) {
      if (!url.startsWith('file:') || url.includes('/node_modules/')) return next(url, context);
      files.add(fileURLToPath(url));
      // `npm init` declares CommonJS, under which `import` would be a syntax error.
      return next(url, url.endsWith('.ts') ? { ...context, format: 'module-typescript' } : context);
    },
  });
}

async function load(paths: readonly string[]): Promise<void> {
  try {
    const modules = [];
    for (const path of paths) modules.push(await import(pathToFileURL(path).href));
    definitions = listExportedAgents(modules.flatMap(Object.values).flat());
    const problem =
      definitions.length === 0 && 'No agent is exported. Write `export const agent = defineAgent({ … })`.';
    await emit({
      kind: 'loaded',
      files: [...files],
      names: definitions.map(({ name }) => name),
      ...(problem && { problem }),
    });
  } catch (error) {
    await emit({ kind: 'loaded', files: [...files], names: [], problem: describe(error) });
  }
}

async function start(replica: ReplicaStart | undefined): Promise<void> {
  isOnTrial = replica?.isOnTrial === true;
  if (replica !== undefined)
    countCalls(
      () => isOnTrial,
      (counts) => emit({ kind: 'calls', counts }),
    );
  await startAgents(definitions, {
    onLog: (name, text) => emit({ kind: 'log', name, text }),
    ...(replica === undefined && { onActivity: (name, text) => emit({ kind: 'activity', name, text }) }),
    onWarning: (text) => emit({ kind: 'warning', text }),
    async onError(name, error) {
      await emit({ kind: 'error', name, text: describe(error) });
      if (running.length > 0 && running.every(({ signal }) => signal.aborted)) process.exit(1);
    },
    beforeStart(agents) {
      running = agents;
      return emit({ kind: 'started' });
    },
  }).catch(async (error: unknown) => {
    await emit({ kind: 'error', name: 'agents', text: describe(error) });
    process.exit(1);
  });
}

async function stop(drainMs?: number): Promise<void> {
  await Promise.all(running.map((agent) => agent.stop(drainMs)));
  // The sockets need a moment to send their last acknowledgements.
  setTimeout(() => process.exit(0), 20);
}

// Ctrl-C reaches all processes of the terminal. The command decides how the agents stop.
process.on('SIGINT', () => undefined);
process.on('SIGTERM', () => stop());
process.on('unhandledRejection', (error) => {
  // Whatever a stopped agent still awaited rejects, which is no failure.
  if (running.some(({ signal }) => signal.aborted && signal.reason === error)) return;
  void emit({ kind: 'error', name: 'A call without `await`', text: describe(error) });
});
process.on('uncaughtException', async (error) => {
  await emit({ kind: 'error', name: 'agents', text: describe(error) });
  process.exit(1);
});
process.stdout.on('error', () => undefined);
await import(ownClient);
useOwnLibraries();
const commands = createInterface({ input: process.stdin });
commands.on('close', () => stop());
commands.on('line', (line) => {
  const command = JSON.parse(line) as HostCommand;
  if ('load' in command) void load(command.load);
  else if ('start' in command) void start(command.replica);
  else if ('endTrial' in command) isOnTrial = false;
  else void stop(command.stopMs);
});
