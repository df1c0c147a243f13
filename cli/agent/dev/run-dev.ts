/** `ampmesh agent dev`: runs the agents of files, and replaces them after an edit if the new version loads. */

import { once } from 'node:events';
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { type HostOutput, type HostProcess, startHost } from '../../../apps/launch/host/host-process.ts';
import type { Language, Loaded } from '../../../apps/launch/host/host-protocol.ts';
import { reasonOf } from '../../../client/connection/index.ts';
import type { ActivityFacts } from '../../../client/define/index.ts';
import { isSupervised } from '../../../node/local/follow-supervisor.ts';
import { listLocalNodes, type NodeAccess } from '../../../node/local/local-nodes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { parseEnvironment, parseGraphChoice } from '../../../protocol/identity/environment.ts';
import { readProjectStateKey } from '../../../server/service/part-secrets.ts';
import { findNodes, type NodeChoice } from '../../connect/find-nodes.ts';
import { exitCodes } from '../../terminal/exit.ts';
import { block, note, print } from '../../terminal/screen.ts';
import { startOwnNode } from '../start-local-node.ts';
import { type ActivityFlags, isActivityShown } from './choose-activity.ts';
import { describeEnvironment, findTwin, ownEnvironment } from './choose-environment.ts';
import { followTimeline } from './follow-timeline.ts';
import { languageOf, listAgentFiles, watchFolders } from './source-files.ts';

export interface DevInit extends NodeChoice, ActivityFlags {
  readonly watch: boolean;
  readonly environment?: string;
  readonly graph?: string;
  /** Ends the run once the running handlers have finished. */
  readonly signal: AbortSignal;
  readonly force: AbortSignal;
  /** Called when all agents have started for the first time. */
  readonly onReady: () => void;
}

/** Editors write a file in several steps. */
const debounceMs = 50;
/** How long running handlers may take at a reload, and at the end. */
const drainMs = { reload: 500, end: 30_000 } as const;
/** Lets claims become facts on a single node. */
const ownNodeFlags = ['--independence', 'model'];
/** A deployment may start later. The node's HTTP API has no event for that. */
const twinCheckMs = 2_000;
const languages = ['typescript', 'python'] as const;

export async function runDev(paths: readonly string[], init: DevInit): Promise<void> {
  if (listAgentFiles(paths).length === 0) {
    throw new AmpError(
      'AMP-1502',
      `${paths.join(', ')} has no agents. "ampmesh agent new NAME --typescript" writes some. Start YAML files with "ampmesh agent run" or "ampmesh agent serve".`,
    );
  }
  // `service.yaml` stores an added file as this command.
  const isAdded = isSupervised();
  const asked = init.environment ?? process.env.AMPMESH_ENVIRONMENT ?? (isAdded ? '' : undefined);
  const graph = init.graph ?? process.env.AMPMESH_GRAPH;
  let environment = asked === undefined ? undefined : parseEnvironment(asked);
  // Only a named environment can have its own graph.
  const needsEnvironment = graph === 'own' && environment === undefined;
  if (needsEnvironment) environment = ownEnvironment();
  if (graph) process.env.AMPMESH_GRAPH = parseGraphChoice(graph, environment ?? '');
  let access: NodeAccess | undefined;

  // With the key of its deployment, the project can continue that state.
  const project = resolve(statSync(paths[0]!).isDirectory() ? paths[0]! : '.');
  const stateKey = environment || !isAdded ? readProjectStateKey(project, environment) : undefined;
  if (stateKey !== undefined) process.env.AMPMESH_STATE_KEY ??= stateKey;

  /** Moves all agents to an environment of their own, if agents with their names are deployed or already run. */
  async function chooseEnvironment(loaded: Loaded, { isRunning }: { isRunning: boolean }): Promise<string> {
    // Without an answer the agents cannot join either, and they report that. The check is repeated.
    const twin =
      environment === undefined && (await findTwin(access!, loaded, isRunning).catch(() => undefined));
    if (!twin || environment !== undefined) return environment ?? '';

    environment = ownEnvironment();
    note(
      `${twin.name} ${twin.identity === undefined ? 'runs already' : 'is deployed'}, so your agents run in the environment ${environment}, with their own calls, queues, state and graph.`,
      describeEnvironment(environment, loaded.names[0]!),
      twin.identity === undefined
        ? 'To share its calls and state, or to continue its work after a crash, add --environment default.'
        : 'To share those of the deployment, add --environment default.',
    );
    return environment;
  }

  if (!init.quiet) note(`Loading ${paths.join(', ')}…`);
  if (needsEnvironment) {
    note(
      `Your agents run in the environment ${environment}, with their own graph.`,
      describeEnvironment(environment!, 'NAME'),
    );
  }
  const { node, token, tokenFile, signal } = init;
  const given = { AMPMESH_NODE: node, AMPMESH_TOKEN: token, AMPMESH_TOKEN_FILE: tokenFile };
  for (const [name, value] of Object.entries(given)) if (value !== undefined) process.env[name] = value;
  const failed = new AbortController();
  const finished = new AbortController();
  const nodeReady = (async () => {
    const stop =
      process.env.AMPMESH_NODE === undefined && listLocalNodes().length === 0
        ? await startOwnNode(signal, ownNodeFlags)
        : undefined;
    [access] = findNodes(init, 'agent');
    if (!init.quiet && !isAdded) void followTimeline(findNodes(init, 'operator')[0]!, finished.signal);
    return stop;
  })();
  const watcher = watchFolders(
    (file) => groups.find(({ language }) => language === (languageOf(file) ?? 'typescript'))?.changed(file),
    note,
  );
  // Without a timeline, the agents' own lines are the only record.
  const flags = isAdded && !init.quiet ? { messages: true } : init;
  const listNames = (): readonly string[] => groups.flatMap((group) => group.listNames());
  const groups = languages.map((language) =>
    superviseAgents(language, paths, {
      isShown: (facts) => isActivityShown(facts, flags, listNames()),
      nodeReady,
      chooseEnvironment,
      watch: init.watch ? watcher.add : undefined,
      fail: () => failed.abort(),
    }),
  );
  init.force.addEventListener('abort', () => groups.map((group) => group.kill()));
  const over = AbortSignal.any([signal, failed.signal]);
  const ended = over.aborted ? undefined : once(over, 'abort');
  try {
    if (init.watch) watcher.add(paths);
    await Promise.race([
      Promise.all([nodeReady, ...groups.map((group) => group.reload())]).then(init.onReady),
      ended,
    ]);
    await ended;
  } finally {
    watcher.close();
    await Promise.all(groups.map((group) => group.stop()));
    finished.abort();
    await (await nodeReady.catch(() => undefined))?.();
    if (failed.signal.aborted || groups.some((group) => group.hasFailed())) {
      process.exitCode ||= exitCodes.failure;
    }
  }
}

interface GroupInit {
  readonly isShown: (activity: ActivityFacts) => boolean;
  readonly nodeReady: Promise<unknown>;
  readonly watch: ((files: readonly string[]) => void) | undefined;
  readonly chooseEnvironment: (loaded: Loaded, state: { isRunning: boolean }) => Promise<string>;
  /** Called if the agents cannot run, and no edit is awaited. */
  readonly fail: () => void;
}

/** Runs the agents of one language. The process of the next version is started in advance, which makes a reload quick. */
function superviseAgents(
  language: Language,
  paths: readonly string[],
  { isShown, nodeReady, watch, chooseEnvironment, fail }: GroupInit,
) {
  const hosts = new Set<HostProcess>();
  const sources = new Set<string>();
  let spare: HostProcess | undefined;
  let loading: HostProcess | undefined;
  let current: HostProcess | undefined;
  let swapping = Promise.resolve();
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;
  let hasFailed = false;
  let started: { readonly loaded: Loaded; readonly environment: string } | undefined;
  const twinCheck = setInterval(
    () => followEnvironment().catch((error: unknown) => reportProblem(reasonOf(error))),
    twinCheckMs,
  ).unref();
  const listOwn = () => listAgentFiles(paths).filter((file) => languageOf(file) === language);

  const output: HostOutput = {
    onText: (line, stream) => (stream === 'stdout' ? print : note)(block(line)),
    onEvent(event) {
      if (event.kind === 'log') print(block(`${event.name}: ${event.text}`));
      if (event.kind === 'activity' && isShown(event)) note(`  ${event.name} ${event.text}`);
      if (event.kind === 'warning') note(block(event.text));
      if (event.kind !== 'error') return;
      hasFailed = true;
      note(block(`${event.name} failed: ${event.text}`));
    },
  };

  function spawnHost(): HostProcess {
    const host = startHost(language, output);
    hosts.add(host);
    void host.ended.then(() => {
      hosts.delete(host);
      if (host === spare) spare = undefined;
      if (host !== current || isStopped) return;
      current = undefined;
      reportProblem('The agents have stopped.');
    });
    return host;
  }

  function reportProblem(problem: string): void {
    hasFailed = true;
    note(block(problem));
    if (watch === undefined) fail();
    else note(current === undefined ? 'Waiting for an edit.' : 'The previous version keeps running.');
  }

  async function followEnvironment(): Promise<void> {
    const checked = started;
    if (checked === undefined) return;

    const wantedEnvironment = await chooseEnvironment(checked.loaded, { isRunning: true });
    if (wantedEnvironment === checked.environment) return;
    if (started !== checked || isStopped) return;

    // The agents stop first, because their files may not load now.
    await swap();
    await reload();
  }

  async function reload(): Promise<void> {
    const files = listOwn();
    loading?.kill();
    if (files.length === 0) return swap();
    const next = spare ?? spawnHost();
    spare = undefined;
    loading = next;
    const loaded = await next.load(files);
    if (loading !== next || isStopped) return;
    loading = undefined;
    for (const file of [...files, ...loaded.files]) sources.add(file);
    watch?.([...sources]);
    if (loaded.problem === undefined) await swap(next, loaded);
    else {
      next.kill();
      reportProblem(loaded.problem);
    }
    if (watch !== undefined && !isStopped) spare ??= spawnHost();
  }

  /** One version stops before the next joins, because both have the same identities. */
  function swap(next?: HostProcess, loaded?: Loaded): Promise<void> {
    swapping = swapping.then(async () => {
      await nodeReady;
      const isRunning = current !== undefined;
      const environment = loaded === undefined ? '' : await chooseEnvironment(loaded, { isRunning });
      started = loaded && { loaded, environment };

      const old = current;
      current = undefined;
      await old?.stop(drainMs.reload);
      if (isStopped || next === undefined) return;
      current = next;
      hasFailed = false;
      if (await next.start(undefined, environment)) {
        note(`${old === undefined ? 'Running' : 'Reloaded'} ${loaded!.names.join(', ')}.`);
      }
    });
    return swapping;
  }

  return {
    language,
    reload,
    hasFailed: () => hasFailed,
    listNames: () => started?.loaded.names ?? [],
    changed(file: string): void {
      // After a failed load, the missing piece may be any source file.
      const isInWatchedFolder = paths.some((path) => resolve(file, '..') === resolve(path));
      const mayBeNewSource = languageOf(file) !== undefined && (hasFailed || isInWatchedFolder);
      const isWanted = sources.has(file) || mayBeNewSource;
      if (!isWanted) return;
      clearTimeout(timer);
      timer = setTimeout(
        () => reload().catch((error: unknown) => reportProblem(reasonOf(error))),
        debounceMs,
      );
    },
    kill: () => [...hosts].map((host) => host.kill()),
    async stop(): Promise<void> {
      isStopped = true;
      clearInterval(twinCheck);
      clearTimeout(timer);
      for (const host of hosts) if (host !== current) host.kill();
      await current?.stop(drainMs.end);
    },
  };
}
