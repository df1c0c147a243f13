/** The agents of TypeScript and JavaScript files inside a host. */
import { registerHooks } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type AgentDefinition, type RunningAgent, startAgents } from '../../../client/define/index.ts';
import { describeUndecided, hasSdk, toJsonSchema } from '../../../client/internal.ts';
import { listExportedAgents } from '../../../protocol/programs/study.ts';
import type { Emit, HostedAgents } from './host-protocol.ts';
import { loadExport, wantsExport } from './tracing/index.ts';

const isBuilt = import.meta.url.endsWith('.js');
const ownRoot = new URL('../../../', import.meta.url).href;
const ownEntryPoints = new Map([
  ['ampmesh', ownRoot + (isBuilt ? 'lib/index.js' : 'index.ts')],
  ['ampmesh/client', ownRoot + (isBuilt ? 'lib/client.js' : 'client.ts')],
]);
const lastSpansMs = 2_000;
const files = new Set<string>();
/** The copies of OpenTelemetry's API that the program has loaded. */
const apiUrls = new Set<string>();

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
      const url = ownEntryPoints.get(specifier);
      if (url !== undefined) return { url, shortCircuit: true };
      try {
        const resolved = next(specifier, context);
        if (specifier === '@opentelemetry/api') apiUrls.add(resolved.url);
        return resolved;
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

export async function hostTypeScriptAgents(emit: Emit): Promise<HostedAgents> {
  let definitions: readonly AgentDefinition[] = [];
  let running: readonly RunningAgent[] = [];
  let isOnTrial = false;
  let sendLastSpans: (() => Promise<void>) | undefined;

  for (const url of ownEntryPoints.values()) await import(url);
  useOwnLibraries();

  return {
    describe,

    async load({ load: paths }) {
      try {
        const modules = [];
        for (const path of paths) modules.push(await import(pathToFileURL(path).href));
        definitions = listExportedAgents(modules.flatMap(Object.values).flat());
      } catch (error) {
        return { files: [...files], names: [], problem: describe(error) };
      }

      const problem =
        definitions.length === 0 && 'No agent is exported. Write `export const agent = defineAgent({ … })`.';
      const skills = definitions
        .flatMap((definition) => definition.skills ?? [])
        .map(({ skill: { name, input, state } }) => ({
          name,
          input: input && (toJsonSchema(input) ?? { type: 'object' }),
          state: state && { name: state.name, version: state.version ?? 1 },
        }));
      return {
        files: [...files],
        names: definitions.map(({ name }) => name),
        skills,
        undecided: definitions.map(describeUndecided).find(Boolean),
        ...(problem && { problem }),
      };
    },

    async start({ replica, environment }, onJoined, certify) {
      // A program that has registered its own SDK while it loaded keeps that.
      if (wantsExport() && !hasSdk()) {
        const service = definitions.map(({ name }) => name).join();
        sendLastSpans = await (await loadExport())({
          apiUrls: [...apiUrls],
          service,
          warn: (text) => void emit({ kind: 'warning', text }),
        });
      }

      isOnTrial = replica?.isOnTrial === true;
      return startAgents(definitions, {
        certify,
        environment,
        isOnTrial: () => isOnTrial,
        onLog: (name, text) => emit({ kind: 'log', name, text }),
        ...(replica === undefined && {
          onActivity: (name, text, facts) => emit({ kind: 'activity', name, text, ...facts }),
        }),
        onWarning: (text) => emit({ kind: 'warning', text }),
        async onError(name, error) {
          const isFatal = running.length > 0 && running.every(({ signal }) => signal.aborted);
          await emit({ kind: 'error', name, text: describe(error), isFatal });
          if (isFatal) process.exit(1);
        },
        beforeStart(agents) {
          running = agents;
          return onJoined(agents.map(({ agent }) => agent));
        },
      });
    },

    async stop(drainMs, isRetiring) {
      await Promise.all(running.map((agent) => (isRetiring ? agent.retire(drainMs) : agent.stop(drainMs))));
      // An exporter retries for longer than a launcher waits.
      if (sendLastSpans) await Promise.race([sendLastSpans(), sleep(lastSpansMs)]);
    },

    endTrial() {
      isOnTrial = false;
    },

    onRejection(error) {
      // Whatever a stopped agent still awaited rejects, which is no failure.
      if (running.some(({ signal }) => signal.aborted && signal.reason === error)) return;
      void emit({ kind: 'error', name: 'A call without `await`', text: describe(error) });
    },
  };
}
