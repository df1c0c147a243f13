/** The files through which a job's head and its tasks communicate. They are in the cluster's folder, which all of them see. */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { writePrivateFile } from '../../../node/internal.ts';
import {
  byHost,
  type HostHealth,
  type HostOrder,
  hostHealthSchema,
  hostOrderSchema,
} from '../cluster-plan.ts';

const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));

export class JobFolder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  get logFile(): string {
    return join(this.path, 'job.log');
  }

  /** Slurm's own errors are there, as when it cannot start the tasks. */
  readLastLogLine(): string | undefined {
    if (!existsSync(this.logFile)) return undefined;
    return execFileSync('tail', ['-n', '1', this.logFile], { encoding: 'utf8' }).trim() || undefined;
  }

  get scriptFile(): string {
    return join(this.path, 'job.sh');
  }

  saveOrder(order: HostOrder): void {
    writePrivateFile(join(this.path, 'order.json'), JSON.stringify(order));
  }

  readOrder(): HostOrder {
    return hostOrderSchema.parse(readJson(join(this.path, 'order.json')));
  }

  /** Saves the variables with which the head's service runs Slurm's commands. */
  saveEnvironment(env: NodeJS.ProcessEnv): void {
    writePrivateFile(join(this.path, 'environment.json'), JSON.stringify(env));
  }

  readEnvironment(): NodeJS.ProcessEnv {
    const file = join(this.path, 'environment.json');
    return existsSync(file) ? readJson(file) : process.env;
  }

  /** Deletes the files that hold secrets. Call this when no further job follows. */
  deleteSecrets(): void {
    for (const name of ['order.json', 'environment.json']) rmSync(join(this.path, name), { force: true });
  }

  /** @param run counts the requeues of the job */
  saveReport(run: number, health: HostHealth): void {
    writePrivateFile(join(this.path, 'health', String(run), `${health.host}.json`), JSON.stringify(health));
  }

  /** The runs of the job that have reported, in their order. */
  listRuns(): number[] {
    const files = globSync('health/*/*.json', { cwd: this.path });
    return [...new Set(files.map((file) => Number(basename(dirname(file)))))].sort((a, b) => a - b);
  }

  /** They include those of machines that the run has lost. @param run @default the latest */
  readReports(run = this.listRuns().at(-1) ?? 0): HostHealth[] {
    const cwd = join(this.path, 'health', String(run));
    return globSync('*.json', { cwd })
      .map((file) => hostHealthSchema.parse(readJson(join(cwd, file))))
      .sort(byHost);
  }

  deleteReports(): void {
    rmSync(join(this.path, 'health'), { recursive: true, force: true });
  }
}
