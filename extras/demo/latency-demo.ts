/** `ampmesh demo latency`: the incident job twice, with its certificates kept. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { block, json, print, shellWord } from '../../cli/terminal/screen.ts';
import { type LatencyReport, startLatencyJob } from './latency-job.ts';

export interface LatencyDemoInit {
  readonly out: string;
  readonly isJson: boolean;
}

export async function runLatencyDemo({ out, isJson }: LatencyDemoInit): Promise<void> {
  const folder = join(out, 'latency');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const say = (line: string): void => {
    if (!isJson) print(block(line));
  };
  const job = await startLatencyJob({ folder: join(folder, '.mesh'), say });
  try {
    say(
      `Five nodes are up. The fifth and its agent are Byzantine.

First run: the worker is killed.`,
    );
    const decided = await job.runDecided();
    const diagnosis = keep(folder, 'diagnosis.json', decided);
    say('\nSecond run: a voter is killed during the ballot as well.');
    const undecided = await job.runUndecided('cache ttl too short');
    const file = keep(folder, 'undecided.json', undecided);
    say(
      `\nCheck them yourself, without a node:\n  npx ampmesh certificate verify ${shellWord(diagnosis)}\n  npx ampmesh certificate verify ${shellWord(file)}`,
    );
    if (!isJson) return;
    const runs = [decided, undecided].map(({ facts, durationMs }) => ({
      durationMs,
      outcome: facts.find((fact) => fact.stage === 'decided')?.outcome,
      repaired: facts.find((fact) => fact.stage === 'repaired'),
    }));
    print(json({ runs, certificates: [diagnosis, file] }));
  } finally {
    await job.stop();
  }
}

function keep(folder: string, name: string, report: LatencyReport): string {
  const file = join(folder, name);
  writeFileSync(file, `${JSON.stringify(report.certificate, null, 2)}\n`);
  return file;
}
