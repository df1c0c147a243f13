/** `ampmesh deploy replica`: the process of one replica. It runs the agents of a bundle, and ends if one of them does. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  type ReplicaCommand,
  type ReplicaCounts,
  type ReplicaNews,
  replicaLimitsMs,
} from '../../apps/deploy/host/replica-messages.ts';
import type { SuppliedNews } from '../../apps/launch/autoscaler/managed-agent-messages.ts';
import { stopMs } from '../../node/local/follow-supervisor.ts';
import { setTitle } from '../../node/local/own-command.ts';
import { oneLine } from '../../protocol/fence.ts';
import { type Language, startHost } from '../agent/dev/host-process.ts';
import { languageOf } from '../agent/dev/source-files.ts';
import { findNodes } from '../find-nodes.ts';
import { block, note, print } from '../screen.ts';

/** One child process: the agents of one language, or of one YAML file. */
interface Member {
  /** Rejects with the reason if the agents do not start. */
  readonly started: Promise<void>;
  readonly ended: Promise<unknown>;
  counts: ReplicaCounts;
  /** The last error that it has printed. */
  problem?: string;
  endTrial(): void;
  stop(drainMs: number): Promise<unknown>;
  kill(): void;
}

const send = (news: ReplicaNews) => void (process.connected && process.send?.(news, () => undefined));
const members: Member[] = [];
let isStopping = false;

export function runReplica(): void {
  setTitle('replica');
  process.on('exit', () => members.map((one) => one.kill()));
  process.on('SIGTERM', () => stop(stopMs / 2).then(() => process.exit()));
  process.on('message', (command: ReplicaCommand) => {
    if (command.do === 'start') start(command).catch(fail);
    if (command.do === 'end-trial') for (const one of members) one.endTrial();
    if (command.do === 'drain') void stop(replicaLimitsMs.drain).then(() => send({ is: 'drained' }));
  });
  process.channel?.ref();
  send({ is: 'listening' });
}

/** The supervisor takes the reason from this line. */
function fail(error: unknown): void {
  if (isStopping) return;
  note(`ampmesh: ${oneLine(error instanceof Error ? error.message : String(error), 1_000)}`);
  process.exit(1);
}

let stopped: Promise<unknown> | undefined;
function stop(drainMs: number): Promise<unknown> {
  isStopping = true;
  stopped ??= Promise.all(members.map((one) => one.stop(drainMs)));
  return stopped;
}

async function start({ entries, isOnTrial }: Extract<ReplicaCommand, { do: 'start' }>): Promise<void> {
  const late = setTimeout(
    fail,
    replicaLimitsMs.start,
    `The agents did not start within ${replicaLimitsMs.start / 1_000} s.`,
  );
  const byLanguage = Map.groupBy(
    entries.map((entry) => resolve(entry)),
    languageOf,
  );
  for (const [language, files] of byLanguage)
    if (language !== undefined) members.push(startCode(language, files, isOnTrial));
  const starting = Promise.all(members.map(({ started }) => started)).catch(fail);
  const managed = await Promise.all((byLanguage.get(undefined) ?? []).map(startAgentFile));
  await Promise.all([starting, ...managed.map(({ started }) => started)]);
  clearTimeout(late);
  for (const one of members) void one.ended.then(() => fail(`The agents have stopped. ${one.problem ?? ''}`));
  send({ is: 'running' });
}

function reportCounts(): void {
  const sum = (what: 'open' | 'done' | 'failed') =>
    members.reduce((all, { counts }) => all + counts[what], 0);
  const problem = members.find(({ counts }) => counts.problem)?.counts.problem;
  send({ is: 'counted', counts: { open: sum('open'), done: sum('done'), failed: sum('failed'), problem } });
}

function startCode(language: Language, files: readonly string[], isOnTrial: boolean): Member {
  let lastError = '';
  const host = startHost(language, {
    onText(line, stream) {
      if (stream === 'stderr' && line !== '') lastError = line;
      print(block(line));
    },
    onEvent(event) {
      if (event.kind === 'log') print(block(`${event.name}: ${event.text}`));
      if (event.kind === 'warning') print(block(event.text));
      if (event.kind === 'error') {
        member.problem = `${event.name} failed: ${event.text}`;
        print(block(member.problem));
      }
      if (event.kind !== 'calls') return;
      if (event.counts.problem !== member.counts.problem)
        print(block(`A call failed. ${event.counts.problem}`));
      member.counts = event.counts;
      reportCounts();
    },
  });
  let isStarted = false;
  const started = host.load(files).then(async ({ problem, names, files: read }) => {
    // Without a file, the process has ended by itself, as when a package is missing.
    if (problem !== undefined) throw new Error((read.length === 0 && lastError) || problem);
    if (!(await host.start({ isOnTrial }))) throw new Error(member.problem ?? 'The agents did not start.');
    isStarted = true;
    print(`Running ${names.join(', ')}.`);
  });
  const member: Member = {
    ...{ started, ended: host.ended, kill: host.kill, counts: { open: 0, done: 0, failed: 0 } },
    endTrial: () => void started.then(host.endTrial, () => undefined),
    stop: async (drainMs) => (isStarted ? host.stop(drainMs) : host.kill()),
  };
  return member;
}

/** Runs a YAML file as the autoscaler does. */
async function startAgentFile(path: string): Promise<Member> {
  const { forkManagedAgent } = await import('../../apps/launch/autoscaler/agent-pool.ts');
  const { readScalingFile } = await import('../../apps/launch/autoscaler/scaling-file.ts');
  const file = readScalingFile(path, readFileSync(path, 'utf8'));
  const nodes = findNodes({}, 'agent');
  const child = forkManagedAgent(file);
  const [joined, ended] = [Promise.withResolvers<void>(), once(child, 'close')];
  const kill = () => void child.kill('SIGKILL');
  const member: Member = {
    ...{
      started: joined.promise,
      ended,
      kill,
      counts: { open: 0, done: 0, failed: 0 },
      endTrial: () => undefined,
    },
    stop(drainMs) {
      if (child.connected) child.send({ do: 'drain' });
      const timer = setTimeout(kill, drainMs);
      return ended.finally(() => clearTimeout(timer));
    },
  };
  members.push(member);
  void ended.then(() => joined.reject(new Error(member.problem ?? `${file.name} did not start.`)));
  child.on('message', ({ name, open = member.counts.open, outcome, warning }: SuppliedNews) => {
    if (warning !== undefined) member.problem = warning;
    if (warning !== undefined || name !== undefined) print(block(warning ?? `Running ${name}.`));
    if (name !== undefined) joined.resolve();
    member.counts = { ...member.counts, open, ...(outcome && { [outcome]: member.counts[outcome] + 1 }) };
    reportCounts();
  });
  child.send({ do: 'start', file, nodes, share: 1 });
  return member;
}
