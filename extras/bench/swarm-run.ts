/** One measurement of `bench swarm` or `bench stepped`, in a process of its own. Its argument and its output are JSON. */
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type PeersScenario, peersModel, runInMode, runLight, runPeers } from '../../sim/peers/index.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { resolveScenario } from '../../sim/scenario/scenario-file.ts';
import { cpuSeconds } from './report.ts';
import type { SwarmRun, SwarmRunInit } from './swarm-process.ts';

const { study, mode, peers, seeds, runMs, parameters = {} }: SwarmRunInit = JSON.parse(process.argv[2]!);
process.chdir(fileURLToPath(new URL('../sim/studies', import.meta.url)));
const file = openScenario(`${study}.yaml`);
const given = resolveScenario(file, parameters) as PeersScenario;
const scenario = { ...given, mode, peers, phases: { ...given.phases, runMs: runMs ?? given.phases.runMs } };
const program = peersModel.program!(scenario)!;
// V8 goes on compiling and collecting in the background after loading the modules, which is no part of a run.
for (let start = process.cpuUsage(); ; start = process.cpuUsage()) {
  await setTimeout(200);
  if (cpuSeconds(start) < 0.003) break;
}
const totals = { seconds: 0, runSeconds: 0, events: 0 };
const results = Array.from({ length: seeds }, (_, at) => {
  const start = process.cpuUsage();
  let [bootSeconds, endSeconds] = [0, 0];
  const onPhaseOver = (phase: string): void => {
    if (phase === 'bootMs') bootSeconds = cpuSeconds(start);
    if (phase === 'runMs') endSeconds = cpuSeconds(start);
  };
  const { metrics, eventCount } =
    mode === 'stepped'
      ? runInMode(scenario, at + 1, program)
      : mode === 'light'
        ? runLight(scenario, at + 1, program, { onPhaseOver })
        : runPeers(scenario, at + 1, { program, onPhaseOver }).result;
  // The full mode's checks after the run phase do not count against it.
  totals.seconds += mode === 'full' ? endSeconds : cpuSeconds(start);
  totals.runSeconds += endSeconds - bootSeconds;
  totals.events += eventCount;
  return metrics[file.metrics[0]!] ?? 0;
});
const run: SwarmRun = {
  ...totals,
  peakBytes: process.resourceUsage().maxRSS * 1_024,
  results,
};
console.log(JSON.stringify(run));
