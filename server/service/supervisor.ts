/**
 * Keeps the processes of this machine equal to its state file: the node, one host for all folders, agents, models and
 * tools, and one process for each command or source file.
 */

import { existsSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, extname, isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { installerVariable } from '../../apps/deploy/bundle/installer-variable.ts';
import { crashLoopCount, describeFailure, stableMs } from '../../apps/host/backoff.ts';
import {
  type Launch,
  SupervisedProcess,
  type SupervisedProcessInit,
} from '../../apps/host/supervised-process.ts';
import { describeHost } from '../../apps/launch/host/host-process.ts';
import { languageOf } from '../../apps/launch/host/host-protocol.ts';
import { SupervisedHost } from '../../apps/launch/host/supervised-host.ts';
import { stopMs, toDrainMessage } from '../../node/local/follow-supervisor.ts';
import { homeFolder, machineName } from '../../node/local/home-folder.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { commandArguments, commandFile, commandFlags, ownProgram } from '../../node/local/own-command.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { lowMemoryLaunch } from '../../node/local/shrink-when-idle.ts';
import { markStarted } from '../../node/local/starting-nodes.ts';
import { readProjectVersion } from '../../node/package-info.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import type { LocalNode } from '../../protocol/machines/local-node.ts';
import { describeFailingSkills } from '../../protocol/work/work-report.ts';
import { resolveSettings } from '../settings.ts';
import type { HostOrder, HostReport } from './host-messages.ts';
import { checkNodeMesh, toNodeVariables } from './node-settings.ts';
import { describeEffects, describeEntry, sharesModels } from './part-kinds.ts';
import { withCommandRule } from './part-rule.ts';
import {
  isPlainVariable,
  isSecret,
  listGrantedSecrets,
  listSecrets,
  nodeVariable,
  readProjectStateKey,
  stateKeyVariable,
} from './part-secrets.ts';
import type { PartHealth, PartStatus, ServiceStatus } from './service-client.ts';
import {
  type PartEntry,
  readServiceState,
  readServiceText,
  readServiceVariables,
  resolveStatePath,
  type ServiceState,
} from './service-file.ts';
import { describeFatalLine, describeNodeLine } from './service-log.ts';

/** Parts with the same secrets share a process, whose key is this word followed by the names of those secrets. */
const sharedHost = 'parts';
const isShared = (key: string) => key.split(' ')[0] === sharedHost;
/** Parts that have run this long in a process of their own did not cause the crashes of the shared one. */
const isolationMs = 2 * stableMs;

export class Supervisor {
  readonly #log: (part: string, line: string) => void;
  readonly #startedAtMs = Date.now();
  readonly #release = readProjectVersion();
  /** By key: `node`, `parts SECRETS`, `host NAME` or `run NAME`. */
  readonly #processes = new Map<string, SupervisedProcess>();
  /** The processes that run a source file, by key. */
  readonly #agentHosts = new Map<string, { readonly file: string; readonly host: SupervisedHost }>();
  readonly #stopping = new Map<string, Promise<void>>();
  /** The latest health of each hosted part, with the key of its host. */
  readonly #reports = new Map<string, { readonly key: string; readonly health: PartHealth }>();
  readonly #isolated = new Set<string>();
  #state: ServiceState | undefined;
  #variables: Readonly<Record<string, string>> = {};
  /** By part. */
  #secrets = new Map<string, readonly string[]>();
  #fileProblem: string | undefined;
  /** The node's latest registration. Parts start once there is one. */
  #node: LocalNode | undefined;
  #isStopped = false;

  constructor(log: (part: string, line: string) => void) {
    this.#log = log;
  }

  /** Reads the files again. While the state file is invalid, its last valid content applies, also after a reboot. */
  reload(isRetry = false): void {
    const lastValid = homeFolder('service', 'last-valid.yaml');
    const before = this.#fileProblem;
    try {
      this.#variables = readServiceVariables();
      const text = readServiceText();
      this.#state = readCheckedState(text);
      this.#fileProblem = undefined;
      if (!existsSync(lastValid) || readFileSync(lastValid, 'utf8') !== text) {
        writePrivateFile(lastValid, text);
      }
    } catch (error) {
      this.#fileProblem = describeFailure(error);
      if (this.#fileProblem !== before) this.#log('service', this.#fileProblem);
      if (this.#state === undefined) this.#state = readLastValid(lastValid);
    }

    const isSaved = (name: string) => isSecret(name) && name in this.#variables;
    const parts = Object.entries(this.#state?.parts ?? {});
    this.#secrets = new Map(parts.map(([name, entry]) => [name, listGrantedSecrets(entry).filter(isSaved)]));
    this.#reconcile(isRetry);
  }

  /**
   * Lets the process of a command finish its work, and also stops a part's own host if that is failing. The next
   * `reload` starts a process that has no history of crashes.
   */
  stopPart(name: string): void {
    if (this.#processes.has(`run ${name}`)) this.#stopProcess(`run ${name}`);
    if (this.#processes.get(`host ${name}`)?.health.state === 'failing') this.#stopProcess(`host ${name}`);
  }

  status(): ServiceStatus {
    const node = this.#processes.get('node');
    const health = node?.health ?? { state: 'stopped' };
    const isReady = node?.pid !== undefined && node.pid === this.#node?.pid;
    const parts = this.#state?.parts ?? {};
    const leaving = [...this.#reports.keys(), ...[...this.#stopping.keys()].flatMap(commandOfKey)];
    return {
      pid: process.pid,
      release: this.#release,
      startedAtMs: this.#startedAtMs,
      program: ownProgram(),
      fileProblem: this.#fileProblem,
      data: this.#node && dirname(this.#node.tokenFile),
      node: {
        name: 'node',
        kind: 'node',
        target: this.#node?.name ?? '',
        pid: node?.pid,
        ...health,
        state: health.state === 'running' && !isReady ? 'starting' : health.state,
        httpUrl: isReady ? this.#node?.httpUrl : undefined,
      },
      parts: [
        ...Object.entries(parts).map(([name, entry]) => withFailingSkills(this.#describePart(name, entry))),
        ...[...new Set(leaving)]
          .filter((name) => !Object.hasOwn(parts, name))
          .map((name) => ({ name, kind: 'removed', target: '', state: 'stopped' }) as const),
      ],
    };
  }

  /** Gives running work `drainMs`. The agents stop first, then the models that they use, and last the node through which they report. */
  async stop(drainMs = stopMs / 2): Promise<void> {
    this.#isStopped = true;
    const endsAtMs = performance.now() + drainMs;
    const stopInTurn = async (keys: readonly string[]) => {
      const leftMs = Math.max(stopMs / 2, endsAtMs - performance.now());
      for (const key of keys) this.#stopProcess(key, this.#agentHosts.has(key) ? drainMs : leftMs);
      await Promise.all([...this.#stopping].flatMap(([key, stopped]) => (key === 'node' ? [] : [stopped])));
    };

    const keys = [...this.#processes.keys()].filter((key) => key !== 'node');
    const withModels = keys.filter((key) => Object.values(this.#partsOf(key)).some(sharesModels));
    for (const [key, running] of this.#processes) {
      if (!this.#agentHosts.has(key)) running.send(toDrainMessage(drainMs));
    }
    for (const key of withModels) this.#order(key, false);

    await stopInTurn(keys.filter((key) => !withModels.includes(key)));
    await stopInTurn(withModels);
    this.#stopProcess('node');
    await Promise.all(this.#stopping.values());
  }

  #describePart(name: string, entry: PartEntry): PartStatus {
    const key = this.#keyOf(name, entry);
    const running = this.#processes.get(key);
    const own = running?.health ?? { state: 'starting' };
    const head = { name, ...describeEntry(entry), ...describeEffects(entry), pid: running?.pid };
    const host = this.#agentHosts.get(key)?.host;
    if (own.state === 'running' && host?.isStarted === false) return { ...head, ...own, state: 'starting' };

    const skills = host?.counts.skills;
    if (key.startsWith('run ') || own.state !== 'running') return { ...head, ...own, skills };
    const report = this.#reports.get(name);
    const health: PartHealth = report?.key === key ? report.health : { state: 'starting' };
    const restartCount = (own.restartCount ?? 0) + (health.restartCount ?? 0);
    return { ...head, ...health, restartCount, lastCrash: health.lastCrash ?? own.lastCrash };
  }

  #keyOf(name: string, entry: PartEntry): string {
    if (describeEntry(entry).kind === 'run') return `run ${name}`;
    // The servers of a part end with its process, and may take many minutes to load again.
    const isAlone = entry.isolate === true || describeEntry(entry).kind === 'serve';
    if (isAlone || this.#isolated.has(name)) return `host ${name}`;
    return [sharedHost, ...this.#secrets.get(name)!].join(' ');
  }

  #reconcile(isRetry = false): void {
    if (this.#state === undefined || this.#isStopped) return;
    const parts = Object.entries(this.#node === undefined ? {} : this.#state.parts);
    const wanted = new Set(['node', ...parts.map(([name, entry]) => this.#keyOf(name, entry))]);
    for (const [key, { launched }] of this.#processes) {
      const isOutdated = () => launched !== undefined && this.#isOutdated(key, launched);
      if (!wanted.has(key) || this.#sourceFileOf(key) !== this.#agentHosts.get(key)?.file || isOutdated()) {
        this.#stopProcess(key);
      }
    }
    for (const key of wanted) {
      if (!this.#processes.has(key)) this.#startProcess(key);
      if (isRetry) this.#processes.get(key)?.retryNow();
      this.#order(key, isRetry);
    }
  }

  #sourceFileOf(key: string): string | undefined {
    const [name] = commandOfKey(key);
    return name === undefined ? undefined : readSourceFile(this.#state?.parts[name]?.run);
  }

  /** A new variable is usually the secret of a new part, and restarts no other part. */
  #isOutdated(key: string, before: Launch): boolean {
    let now: Launch;
    try {
      now = this.#launch(key);
    } catch {
      return true;
    }
    const names =
      key === 'node'
        ? Object.keys({ ...before.env, ...now.env }).filter((name) => nodeVariable.test(name))
        : Object.keys(before.env).filter((name) => !['PATH', 'AMPMESH_NODE'].includes(name));
    return (
      !isDeepStrictEqual([before.args, before.cwd], [now.args, now.cwd]) ||
      names.some((name) => before.env[name] !== now.env[name])
    );
  }

  #launch(key: string): Launch {
    const { node, parts, lowMemory } = this.#state!;
    const tuning = lowMemory ? lowMemoryLaunch : undefined;
    const flags = [...commandFlags(), ...(tuning?.flags ?? [])];
    const settings = toNodeVariables(node);
    const cwd = homeFolder();
    const shared = { ...process.env, ...this.#variables };
    if (key === 'node') {
      return { args: [...flags, commandFile, 'node'], cwd, env: { ...tuning?.env, ...shared, ...settings } };
    }
    const { AMPMESH_EMBEDDER_MODELS_FOLDER: models } = settings;
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !(name in this.#variables))),
      ...this.#partVariables(key),
      ...(models !== undefined && { AMPMESH_EMBEDDER_MODELS_FOLDER: models }),
      AMPMESH_NODE: this.#node?.httpUrl,
    };
    const [name] = commandOfKey(key);
    if (name !== undefined) {
      return withCommandRule(launchCommand(parts[name]!, env), parts[name]!, this.#node!);
    }
    const program = fileURLToPath(new URL(`part-host${extname(import.meta.url)}`, import.meta.url));
    return { args: [...flags, program], cwd, env: { ...tuning?.env, ...env } };
  }

  #partVariables(key: string): Readonly<Record<string, string>> {
    const parts = Object.entries(this.#partsOf(key));
    const granted = parts.flatMap(([name]) => this.#secrets.get(name)!);
    const file = this.#sourceFileOf(key);
    if (file !== undefined) granted.push(stateKeyVariable);

    const isDeployer = parts.some(([, entry]) => 'deployer' in entry);
    const mayHave = (name: string) =>
      !isSecret(name) || granted.includes(name) || (isDeployer && installerVariable.test(name));
    const variables = Object.fromEntries(Object.entries(this.#variables).filter(([name]) => mayHave(name)));

    const hasMachineKey = file === undefined || listSecrets(parts[0]?.[1]).includes(stateKeyVariable);
    const projectKey = hasMachineKey ? undefined : readProjectStateKey(dirname(file));
    if (projectKey !== undefined) variables[stateKeyVariable] = projectKey;

    const secrets = Object.keys(variables).filter((name) => !isPlainVariable(name));
    return { ...variables, AMPMESH_SECRETS: secrets.join() };
  }

  #startProcess(key: string): void {
    const name = isShared(key) ? sharedHost : key.replace(/^(run|host) /, '');
    const init: SupervisedProcessInit = {
      launch: () => {
        const launch = this.#launch(key);
        if (key === 'node') checkNodeMesh(launch.env);
        return launch;
      },
      onLine: (line) => this.#log(name, key === 'node' ? describeNodeLine(line) : line),
      readFatal: describeFatalLine,
      onStart: () => key === 'node' && this.#awaitNode(started),
      onMessage: (message) => this.#hear(key, message as HostReport),
      onCrash: (reason) => {
        this.#log(name, `${reason} It starts again shortly.`);
        this.#forgetReports(key);
        if (key === 'node') markStarted();
        if (isShared(key) && started.backoff.crashesInRow >= crashLoopCount) this.#isolate(key);
      },
    };
    const after = this.#stopping.get(key) ?? Promise.resolve();
    const file = this.#sourceFileOf(key);
    const started: SupervisedProcess =
      file === undefined ? new SupervisedProcess(init, after) : this.#hostAgents(key, file, init, after);
    this.#processes.set(key, started);
  }

  #hostAgents(
    key: string,
    file: string,
    init: SupervisedProcessInit,
    after: Promise<void>,
  ): SupervisedProcess {
    const log = (line: string) => init.onLine(line, 'stdout');
    const host = new SupervisedHost(
      {
        launch: init.launch,
        load: () => ({ load: [file] }),
        start: () => ({}),
        log,
        onStarted: (names) => log(`Running ${names.join(', ')}.`),
        onCrash: init.onCrash,
      },
      after,
    );

    this.#agentHosts.set(key, { file, host });
    return host.process;
  }

  #stopProcess(key: string, drainMs?: number): void {
    const stopped: Promise<void> = Promise.all([
      this.#stopping.get(key),
      this.#processes.get(key)?.stop(drainMs),
    ]).then(() => {
      if (this.#stopping.get(key) === stopped) this.#stopping.delete(key);
      this.#forgetReports(key);
    });
    this.#processes.delete(key);
    this.#agentHosts.delete(key);
    this.#stopping.set(key, stopped);
  }

  /** A node announces itself only in the registry, so that is polled while it starts. */
  #awaitNode(node: SupervisedProcess, pid = node.pid): void {
    if (node.pid !== pid) return;
    const found = listLocalNodes().find((localNode) => localNode.pid === pid);
    if (found === undefined) return void setTimeout(() => this.#awaitNode(node, pid), 100);
    this.#node = found;
    markStarted();
    this.#reconcile(true);
  }

  #partsOf(key: string): ServiceState['parts'] {
    const all = Object.entries(this.#state?.parts ?? {});
    return Object.fromEntries(all.filter(([name, entry]) => this.#keyOf(name, entry) === key));
  }

  #order(key: string, isRetry: boolean): void {
    if (!isShared(key) && !key.startsWith('host ')) return;
    const { node, owner = defaultOwner(), indexProcesses, cpuPercent } = this.#state!;
    const keepDays = resolveSettings({ flags: {}, environment: toNodeVariables(node) }).values
      .keepHistoryDays;
    const parts = Object.entries(this.#partsOf(key));
    const order = {
      parts: Object.fromEntries(this.#isStopped ? parts.filter(([, entry]) => sharesModels(entry)) : parts),
      node: this.#node!,
      variables: this.#partVariables(key),
      cpuPercent,
      isRetry,
    };
    this.#processes.get(key)?.send({ ...order, owner, keepDays, indexProcesses } satisfies HostOrder);
  }

  #hear(key: string, report: HostReport): void {
    if (report.type === 'ready') this.#order(key, false);
    else if (report.type === 'log') this.#log(report.part, report.line);
    else if (report.health !== undefined) this.#reports.set(report.part, { key, health: report.health });
    else if (this.#reports.get(report.part)?.key === key) this.#reports.delete(report.part);
  }

  #forgetReports(key: string): void {
    for (const [part, report] of this.#reports) if (report.key === key) this.#reports.delete(part);
  }

  /** A crash of the shared process does not show which part caused it. Apart, the others keep serving. */
  #isolate(key: string): void {
    const names = Object.keys(this.#partsOf(key));
    if (names.length < 2) return;
    this.#log('service', 'The shared process keeps crashing, so each part gets its own until it is stable.');
    for (const name of names) this.#isolated.add(name);
    this.#reconcile();
    setTimeout(() => {
      for (const name of this.#isolated) {
        if (!this.#processes.get(`host ${name}`)?.health.restartCount) this.#isolated.delete(name);
      }
      this.#reconcile();
    }, isolationMs).unref();
  }
}

/** The name from `ampmesh up --name`, or else the host's name at the first `up`, as part of a share's name. */
export function nameOfMachine({ name }: ServiceState['node']): string {
  return (
    String(name ?? machineName())
      .split('.')[0]!
      .replaceAll(/[^\p{L}\p{N}_@+-]/gu, '-') || machineName()
  );
}

/** Many machines run as root, so the machine's name says more there. */
export function defaultOwner(node: ServiceState['node'] = {}): string {
  try {
    const { uid, username } = userInfo();
    return (uid === 0 ? nameOfMachine(node) : username).slice(0, 32);
  } catch {
    // A container's user may have no entry in the user database.
    return nameOfMachine(node).slice(0, 32);
  }
}

const commandOfKey = (key: string): string[] => (key.startsWith('run ') ? [key.slice(4)] : []);

function readCheckedState(text: string): ServiceState {
  const state = readServiceState(text);
  toNodeVariables(state.node);
  return state;
}

function readLastValid(file: string): ServiceState | undefined {
  try {
    return readCheckedState(readFileSync(file, 'utf8'));
  } catch {
    // There never was a valid file. The status names the error of the current one.
    return undefined;
  }
}

function launchCommand({ run, cwd = '~', env = {}, ...rest }: PartEntry, shared: Launch['env']): Launch {
  const [unknown] = Object.keys(rest).filter((field) => !['with', 'daily', 'secrets'].includes(field));
  if (unknown !== undefined) {
    throw new Error(`"${unknown}" is not a field of a command: use run, cwd, env, secrets, with and daily.`);
  }
  if (!Array.isArray(run) || run.length === 0 || typeof cwd !== 'string' || typeof env !== 'object') {
    throw new Error('"run" must be a list of words, "cwd" a folder, and "env" "NAME: value" lines.');
  }
  const own = Object.entries(env ?? {}).map(([name, value]) => [name, String(value)]);
  const place = { cwd: resolveStatePath(cwd), env: { ...shared, ...Object.fromEntries(own) } };

  const file = readSourceFile(run);
  if (file !== undefined) return describeHost(languageOf(file), place);
  return { args: commandArguments(...run.map(String)), ...place };
}

/** `ampmesh add FILE` stores a command that every release can run. This one runs the file's host directly. */
function readSourceFile(run: unknown): string | undefined {
  const file: unknown = fieldsOf(run)[2];
  if (typeof file !== 'string' || !isAbsolute(file) || languageOf(file) === undefined) return undefined;
  return isDeepStrictEqual(run, ['agent', 'dev', file, '--no-watch']) ? file : undefined;
}

function withFailingSkills(part: PartStatus): PartStatus {
  return { ...part, problem: part.problem ?? describeFailingSkills(part.skills ?? []) };
}
