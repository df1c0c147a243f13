/** One measurement of `bench stepped`, in a process of its own. Its argument and its output are JSON. */
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type PeersScenario, peersModel, runInMode } from '../../sim/peers/index.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { resolveScenario } from '../../sim/scenario/scenario-file.ts';
import { cpuSeconds } from './report.ts';
import type { SwarmRun, SwarmRunInit } from './swarm-process.ts';

const { study, peers, seeds, parameters = {} }: SwarmRunInit = JSON.parse(process.argv[2]!);
process.chdir(fileURLToPath(new URL('../sim/studies', import.meta.url)));
const file = openScenario(`${study}.yaml`);
const given = resolveScenario(file, parameters) as PeersScenario;
const scenario = { ...given, mode: 'stepped' as const, peers };
const program = peersModel.program!(scenario)!;
// V8 goes on compiling and collecting in the background after loading the modules, which is no part of a run.
for (let start = process.cpuUsage(); ; start = process.cpuUsage()) {
  await setTimeout(200);
  if (cpuSeconds(start) < 0.003) break;
}
const start = process.cpuUsage();
const results = Array.from(
  { length: seeds },
  (_, at) => runInMode(scenario, at + 1, program).metrics[file.metrics[0]!] ?? 0,
);
const run: SwarmRun = { seconds: cpuSeconds(start), results };
console.log(JSON.stringify(run));
