/** A member of a build. It works on the build's tasks, and becomes the lead when the build has none. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Agent } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { createTaskFolder } from '../../host/watchdog.ts';
import { type BoardWorkerInit, type CodingTask, serveBoard } from '../board/board-worker.ts';
import { isTemporary } from '../board/merge-queue.ts';
import { TaskLease } from '../board/task-lease.ts';
import { createMirror } from '../git/index.ts';
import { networkChoices } from '../sandbox/index.ts';
import { Build, leadStage, listBuilds } from './build.ts';
import type { Builder } from './builder.ts';
import { attestDesign } from './design-claims.ts';
import { type LeadInit, leadBuild, pollMs } from './lead-build.ts';
import { workWithLlm } from './llm-worker.ts';
import { caveatNote } from './review-build.ts';

export interface MemberInit extends LeadInit, Pick<BoardWorkerInit, 'running'> {
  readonly workerCount: number;
  /** How long the build must be without a lead before this member takes over. */
  readonly standbyMs: number;
  /** Receives what the workers of this member do. */
  readonly onWork: (line: string) => void;
}

const taskTimeoutMs = 3_600_000;
const leadLeaseMs = 20_000;
const lookMs = 3_000;
/** After an error, an agent leaves the build to the other members for this long. */
const restMs = 60_000;
const buildsMax = 4;

/** Returns when the build has ended, or when `signal` aborts. */
export async function serveBuild(init: MemberInit): Promise<void> {
  const { build, builder, workerCount, note } = init;
  const ended = new AbortController();
  const signal = AbortSignal.any([init.signal, ended.signal]);
  const { setup } = build.terms;
  let leading: Promise<void> | undefined;

  async function watch(): Promise<void> {
    for (let ledAtMs = Date.now(); !signal.aborted; await sleep(pollMs)) {
      try {
        const { endedAt, lease: held } = await build.refresh();
        if (endedAt !== undefined) return;
        if (held !== undefined) ledAtMs = Date.now();
        if (held !== undefined || leading !== undefined || Date.now() - ledAtMs < init.standbyMs) continue;
        const terms = { id: build.board.name, stage: leadStage, leaseMs: leadLeaseMs };
        const lease = await TaskLease.claim(build.records, terms);
        if (lease !== undefined) leading = lead(lease);
      } catch (error) {
        if (!isTemporary(error)) throw error;
      }
    }
  }

  async function lead(lease: TaskLease): Promise<void> {
    if (lease.fencing > 1) note(`${build.agent.name} takes over as the lead.`);
    await leadBuild(lease, { ...init, signal }).catch((error: unknown) => {
      const wasStopped = signal.aborted || lease.signal.aborted;
      if (!wasStopped && !isTemporary(error)) {
        failures.push(error) && ended.abort();
      }
    });
    await lease.releaseQuietly();
    leading = undefined;
  }

  const failures: unknown[] = [];
  const working = () =>
    serveBoard(build.board, {
      signal,
      drain: signal,
      name: build.agent.name,
      note: init.onWork,
      sandbox: builder.sandbox,
      // In a new project, the setup command fails until a task has written its package list. The checks run it again.
      setup,
      maySetupFail: true,
      concurrency: workerCount,
      running: init.running,
      timeoutMs: taskTimeoutMs,
      work: (coding) => doBuildTask(init, coding),
    });
  await Promise.all(
    [watch(), ...(workerCount > 0 ? [working()] : [])].map((running) =>
      running.catch((error: unknown) => failures.push(error)).finally(() => ended.abort()),
    ),
  );
  await leading;
  if (failures.length > 0) throw failures[0];
}

async function doBuildTask({ build, builder, onWork }: MemberInit, coding: CodingTask) {
  const { id, base } = coding.task;
  await build.refresh();
  const planned = build.tasks.find(({ boardId }) => boardId === id);
  const before = build.tasks.filter((task) => planned?.after.includes(task.id));
  const attest = (...stance: [stance: 'support' | 'dispute', evidence: string, part?: string]) =>
    attestDesign(build, ...stance).catch((error: unknown) => onWork(`${id}: ${reasonOf(error)}`));
  return workWithLlm(builder, coding, {
    checks: await build.listChecks(coding.copy.reader, base, id),
    ownChecks: planned === undefined ? [] : [planned.check],
    read: [...(planned?.read ?? []), ...before.flatMap(({ files }) => files)],
    setup: build.terms.setup,
    protect: build.terms.protect,
    account: build,
    onCaveat: (text) =>
      build.board.call('tell', { id, about: caveatNote, text: oneLine(text, queueLimits.noteLengthMax) }),
    design: {
      names: build.design.map(({ name }) => name),
      dispute: (part, reason) => attest('dispute', oneLine(`${id}: ${reason}`, 120), part),
      support: () => attest('support', `the checks of ${id} pass`),
    },
  });
}

/** Makes an agent a member of the mesh's builds, until `signal` aborts. */
export async function joinBuilds(
  agent: Agent,
  builder: Builder,
  init: Pick<MemberInit, 'signal' | 'note' | 'workerCount'> & {
    warn(line: string): void;
    isPaused(): boolean;
  },
): Promise<void> {
  const { signal, note, warn } = init;
  const serving = new Map<string, Promise<unknown>>();
  const refused = new Set<string>();
  const running = new Set<TaskLease>();
  const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => undefined);

  async function serve(name: string): Promise<void> {
    const build = await Build.open(agent, name);
    const { network, base, goal } = build.terms;
    if (networkChoices.indexOf(network) > networkChoices.indexOf(builder.sandbox?.network ?? 'all')) {
      refused.add(name);
      return warn(`stays out of the build ${name}, which needs \`workspace: { network: ${network} }\`.`);
    }
    note(`joins the build ${name}: ${oneLine(goal, 100)}`);
    const folder = createTaskFolder();
    const repository = await createMirror(join(folder, 'lead'), base);
    await serveBuild({
      ...init,
      build,
      builder,
      repository,
      running,
      standbyMs: lookMs,
      onWork: note,
    }).finally(() => rm(folder, { recursive: true, force: true }));
  }

  for (; !signal.aborted; await pause(lookMs)) {
    try {
      for (const { id } of init.isPaused() ? [] : await listBuilds(agent, ['working', 'waiting'])) {
        if (serving.has(id) || refused.has(id) || serving.size >= buildsMax) continue;
        const served = serve(id).catch((error: unknown) => {
          if (!signal.aborted) warn(`leaves the build ${id} for a minute: ${reasonOf(error)}`);
          return pause(restMs);
        });
        serving.set(
          id,
          served.finally(() => serving.delete(id)),
        );
      }
    } catch (error) {
      if (signal.aborted || isTemporary(error)) continue;
      warn(`cannot look for builds: ${reasonOf(error)}`);
      if (isErrorNamed(error, 'no-right')) break;
      await pause(restMs);
    }
  }
  await Promise.all(serving.values());
}
