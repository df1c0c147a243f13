/** Slurm's commands. Slurm sends no events, so whoever waits for a job polls it. */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';

/** `cluster` is set if the job runs on another cluster than the login node's, as with `sbatch --clusters`. */
export interface SlurmJob {
  readonly id: string;
  readonly cluster?: string | undefined;
}

export interface JobState {
  readonly hasEnded: boolean;
  /** Such as `PENDING`. It is absent once Slurm has forgotten the job, a few minutes after its end. */
  readonly state?: string | undefined;
  /** Why it is pending, such as `Resources`. */
  readonly reason?: string | undefined;
  /** Such as `gpu[01-04]`. */
  readonly nodes: string;
  /** The job's remaining time as `[DAYS-][HOURS:]MINUTES:SECONDS`, if the job has a time limit. */
  readonly timeLeft?: string | undefined;
  /** When it has started, or when Slurm expects that. */
  readonly startsAt?: string | undefined;
}

/**
 * Tells a job's tasks to finish. Slurm may signal every process of a task, and they all ignore this signal unless they
 * handle it. So the model servers keep answering until the agents are done.
 */
export const noticeSignal = 'URG';

const answerMs = 60_000;
const endStates =
  /^(BOOT_FAIL|CANCELLED|COMPLETED|DEADLINE|FAILED|NODE_FAIL|OUT_OF_MEMORY|PREEMPTED|TIMEOUT)$/;

export class Slurm {
  readonly #env: NodeJS.ProcessEnv;

  /** @param env finds Slurm's commands and settings. A submitted job inherits it. */
  constructor(env: NodeJS.ProcessEnv = process.env) {
    this.#env = env;
  }

  /** @param options of sbatch, as a line for the shell */
  async submit(script: string, options: string): Promise<SlurmJob> {
    const output = await this.#run(`sbatch --parsable ${options}`, script);
    // A site's wrapper may print lines of its own.
    const [, id, cluster] = /^(\d+)(?:;(\S+))?$/m.exec(output) ?? [];
    if (id === undefined) throw new AmpError('AMP-1502', `sbatch printed no job id: ${oneLine(output, 500)}`);
    return { id, cluster };
  }

  async readState(job: SlurmJob): Promise<JobState> {
    const output = await this.#runFor(
      job,
      'squeue --noheader --states=all',
      '--format=%T|%r|%N|%L|%S',
      `--jobs=${job.id}`,
    );
    // A heterogeneous job has a line for each component, and another cluster's name may head the list.
    const rows = output
      .split('\n')
      .map((line) => line.split('|'))
      .filter(({ length }) => length > 1);
    const open = rows.filter(([state]) => !endStates.test(state!));

    const [state, reason, , timeLeft, startsAt] =
      open.find(([own]) => own === 'RUNNING') ?? open[0] ?? rows[0] ?? [];
    const unlessWord = (text = '') => (/^\d/.test(text) ? text : undefined);
    return {
      hasEnded: open.length === 0,
      state,
      reason,
      nodes: open.flatMap(([, , nodes]) => nodes || []).join(),
      timeLeft: unlessWord(timeLeft),
      startsAt: unlessWord(startsAt),
    };
  }

  /** How often the job was requeued. */
  async countRestarts(job: SlurmJob): Promise<number> {
    return Number(
      /Restarts=(\d+)/.exec(await this.#runFor(job, 'scontrol', 'show', 'job', job.id))?.[1] ?? 0,
    );
  }

  /** Slurm knows it best, because variables and a site's plugins add to the options of sbatch. */
  async asksForGpus(job: SlurmJob): Promise<boolean> {
    const fields = await this.#runFor(job, 'scontrol', 'show', 'job', job.id);
    return /\s\w*(Tres|Gres)\w*=\S*\b(gpu|mps|shard)\b/i.test(fields);
  }

  async listHosts(nodes: string): Promise<string[]> {
    return (await this.#run('scontrol show hostnames', nodes)).split('\n');
  }

  /** Gives the job's tasks `stopMs` to end by themselves. Returns whether the job has ended. */
  async cancel(job: SlurmJob, stopMs: number): Promise<boolean> {
    if ((await this.readState(job)).state === 'RUNNING') {
      await this.#runFor(job, `scancel --quiet --signal=${noticeSignal}`, job.id);
      if (await this.#awaitEnd(job, stopMs)) return true;
    }

    if (!(await this.readState(job)).hasEnded) await this.#runFor(job, 'scancel --quiet', job.id);
    return this.#awaitEnd(job, answerMs);
  }

  async #awaitEnd(job: SlurmJob, limitMs: number): Promise<boolean> {
    for (
      const untilMs = performance.now() + limitMs;
      !(await this.readState(job)).hasEnded;
      await sleep(1_000)
    ) {
      if (performance.now() > untilMs) return false;
    }
    return true;
  }

  /** Ids count separately on each cluster, so every command about a job must name its cluster. */
  #runFor({ cluster }: SlurmJob, command: string, ...args: readonly string[]): Promise<string> {
    return this.#run(command, ...(cluster === undefined ? [] : [`--clusters=${cluster}`]), ...args);
  }

  #run(command: string, ...args: readonly string[]): Promise<string> {
    const words = ['-c', `exec ${command} "$@"`, 'sh', ...args];

    return new Promise((resolve, reject) => {
      execFile('/bin/sh', words, { env: this.#env, timeout: answerMs }, (error, stdout, stderr) => {
        if (error === null) return resolve(stdout.trim());
        // squeue has no exit code of its own for a job that Slurm has forgotten.
        if (stderr.includes('Invalid job id')) return resolve('');

        const what = `${command.split(' ')[0]} failed: ${oneLine(stderr || error.message, 500)}`;
        const todo = 'Run this command on a login node of Slurm, and check --sbatch.';
        reject(new AmpError('AMP-1502', what, {}, error, todo));
      });
    });
  }
}
