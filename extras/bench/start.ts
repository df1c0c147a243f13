/** `bench start`: the CPU time until a node is ready, and that of the shortest commands. Run it from the installed package. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../analysis/statistics.ts';
import { commandArguments } from '../../node/local/own-command.ts';
import { commandFlags, readFirstLine, spawnNode } from '../../node/local/spawn-node.ts';
import { withNodes } from './links/with-nodes.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, round } from './report.ts';

const ratioMax = 2;
const printCpu =
  'data:text/javascript,import fs from "node:fs"; process.on("exit", () => fs.writeSync(1, JSON.stringify(process.cpuUsage())))';

export function runStartBench({ size }: { readonly size?: string | undefined }): Promise<BenchReport> {
  return withNodes(async (folder) => {
    const rounds: Record<string, number>[] = [];
    for (let at = 0; at <= (size === 'tiny' ? 1 : 7); at++)
      rounds.push({
        node: await startNode(join(folder, `node-${at}`)),
        libp2p: await startLibp2p(join(folder, 'cache')),
        version: runCommand('--version'),
        help: runCommand('--help'),
        statusHelp: runCommand('status', '--help'),
      });

    // The first round fills the compile caches.
    const median = (name: string) => medianOf(rounds.slice(1).map((one) => one[name]!));
    const compare = (what: string, name: string, baseline: string) =>
      atMost(what, round(median(name) / median(baseline)), ratioMax);
    return {
      bench: 'start',
      machine: describeMachine(),
      figures: Object.fromEntries(
        Object.keys(rounds[0]!).map((name) => [`${name}.cpuMs`, round(median(name))]),
      ),
      goals: [
        compare("a node's start, as a multiple of bare libp2p", 'node', 'libp2p'),
        compare('--version, as a multiple of status --help', 'version', 'statusHelp'),
        compare('--help, as a multiple of status --help', 'help', 'statusHelp'),
      ],
    };
  });
}

async function startNode(data: string): Promise<number> {
  const node = await spawnNode({ name: 'start', data, mesh: 'start' });
  const cpuMs = readCpuMs([node.pid]);
  await node.stop();
  return cpuMs;
}

async function startLibp2p(cache: string): Promise<number> {
  const script = fileURLToPath(new URL(`./baseline/bare-libp2p${extname(import.meta.url)}`, import.meta.url));
  const child = spawn(process.execPath, [...commandFlags(), script], {
    env: { ...process.env, NODE_COMPILE_CACHE: cache },
  });
  await readFirstLine('libp2p', child, child.stdout, String);

  const cpuMs = readCpuMs([child.pid!]);
  child.kill();
  await once(child, 'exit');
  return cpuMs;
}

function runCommand(...words: string[]): number {
  const output = execFileSync(process.execPath, ['--import', printCpu, ...commandArguments(...words)], {
    encoding: 'utf8',
  });
  const { user, system } = JSON.parse(output.trim().split('\n').at(-1)!);
  return (user + system) / 1_000;
}
