/** The memory and the CPU time of a process and its descendants, on Linux. */
import { readdirSync, readFileSync } from 'node:fs';
import { readCpuMs } from '../report.ts';

export interface Usage {
  /** PSS, without the file of Node.js itself, whose share depends on what else the machine runs. */
  readonly megabytes: number;
  readonly cpuSeconds: number;
}

export function listProcessTree(root: number): number[] {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger);
  const children = Map.groupBy(all, (pid) => Number(/^PPid:\s+(\d+)/m.exec(readProc(pid, 'status'))?.[1]));
  const tree = [root];
  for (const pid of tree) tree.push(...(children.get(pid) ?? []));
  return tree;
}

export function readUsage(pids: readonly number[]): Usage {
  const kibibytes = pids
    .flatMap((pid) => readProc(pid, 'smaps').split(/^(?=[\da-f]+-)/m))
    .map((mapping) =>
      (mapping.includes(`${process.execPath}\n`) ? /^Anonymous:\s+(\d+)/m : /^Pss:\s+(\d+)/m).exec(mapping),
    )
    .reduce((sum, found) => sum + Number(found?.[1] ?? 0), 0);
  return { megabytes: (kibibytes * 1_024) / 1e6, cpuSeconds: readCpuMs(pids) / 1_000 };
}

/** Empty if the process has ended. */
export function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(Object(error).code)) return '';
    throw error;
  }
}
