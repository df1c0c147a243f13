/** `bench incidents`: how often the sources' changes rank the faulty owner first, beside grep and diff. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rankChanges } from '../../../apps/sources/client/index.ts';
import type { Input } from '../../../apps/sources/kinds/index.ts';
import { compareSnapshots } from '../../../apps/sources/scan/collectors/compare-snapshots.ts';
import { scanInputs } from '../../../apps/sources/scan/scan-inputs.ts';
import { releaseRecords } from '../../../apps/sources/serve/release-records.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { toTemplate } from '../../../protocol/sources/index.ts';
import { type BenchReport, describeMachine } from '../report.ts';
import type { Incident, OwnerData } from './incident.ts';
import { readBoutique } from './read-boutique.ts';
import { readNezha } from './read-nezha.ts';

interface IncidentsInit {
  /** A clone of Cloud-OpsBench or of Nezha. */
  readonly data?: string | undefined;
  /** `tuning`, instead of the other Boutique cases. */
  readonly part?: string | undefined;
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

const errorLine = /error|fail|exception|fatal|warn/i;

export async function runIncidentsBench(init: IncidentsInit): Promise<BenchReport> {
  const figures: Record<string, number> = {};
  function count(name: string, isTrue = true): void {
    figures[name] = (figures[name] ?? 0) + Number(isTrue);
  }

  for (const incident of readIncidents(init)) {
    const answers = await askForChanges(incident);
    const rankings = {
      changes: rankChanges(answers),
      grep: rankByGrep(incident),
      diff: rankByDiff(incident),
    };
    count('cases');
    count('cases without some logs', incident.lacksLogs);
    count(`${incident.kind}: cases`);

    for (const [method, ranked] of Object.entries(rankings)) {
      const names = [...new Set(ranked.map(({ name }) => name))];
      for (const top of [1, 3, 5])
        count(`${method}: among the first ${top}`, names.slice(0, top).includes(incident.faultyOwner));
    }
    count(`${incident.kind}: first`, rankings.changes[0]?.name === incident.faultyOwner);
    init.progress?.(
      `${incident.id}: ${incident.faultyOwner} is faulty, and ${rankings.changes[0]?.name} comes first`,
    );
  }
  return { bench: 'incidents', machine: describeMachine(), figures, goals: [] };
}

function readIncidents({ data, part, size }: IncidentsInit): Iterable<Incident> {
  if (data === undefined && size === 'tiny') {
    const log = {
      before: ['1970-01-01T00:00:01Z INFO ready'],
      inside: ['1970-01-01T00:00:03Z ERROR disk full'],
    };
    const window = { since: 2_000, until: 4_000 };
    return [
      {
        id: 'invented',
        kind: 'disk',
        faultyOwner: 'db',
        window,
        owners: [{ name: 'db', log }],
        lacksLogs: false,
      },
    ];
  }
  const boutique = join(data ?? '', 'benchmark/boutique');
  if (existsSync(boutique)) return readBoutique(boutique, part === 'tuning' ? part : 'held-out');
  if (data !== undefined && existsSync(join(data, 'rca_data'))) return readNezha(data);
  throw new AmpError(
    'AMP-1502',
    '--data must name a clone of LLM4Ops/Cloud-OpsBench or of IntelligentDDS/Nezha.',
  );
}

/** As in a mesh, an owner's folder and its command are two sources. */
export async function askForChanges({ owners, window }: Incident) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-incident-'));
  const request = { kind: 'changes', ...window } as const;
  const answers = [];
  try {
    for (const { name, log, metrics, snapshots } of owners) {
      const inputs: Input[] = [
        { kind: 'output', file: 'service.log', text: [...log.before, ...log.inside].join('\n') },
      ];
      if (metrics !== undefined) {
        const path = join(folder, 'metrics.csv');
        writeFileSync(path, metrics);
        inputs.push({ kind: 'table', file: 'metrics.csv', path, modifiedAtMs: window.until });
      }
      const replies = [await scanInputs({ request, inputs, deadlineAtMs: Infinity })];
      if (snapshots !== undefined) replies.push(compareSnapshots('kubectl', snapshots, window));
      for (const reply of replies) answers.push({ name, ...(await releaseRecords(request, reply)) });
    }
    return answers;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** By the number of distinct kinds of error line, in the log and in the state. */
function rankByGrep({ owners }: Incident) {
  function countErrors({ log, snapshots }: OwnerData): number {
    const lines = [...log.inside, ...(snapshots?.at(-1)?.text.split('\n') ?? [])];
    return new Set(lines.filter((line) => errorLine.test(line)).map(toTemplate)).size;
  }
  return owners
    .map((owner) => ({ name: owner.name, count: countErrors(owner) }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
}

/** By the number of lines that no earlier state has. Words with digits are blanked, or ages and generated names would decide. */
function rankByDiff({ owners }: Incident) {
  function countNew({ snapshots = [] }: OwnerData): number {
    const states = snapshots.map(({ text }) =>
      text.split('\n').map((line) =>
        line
          .split(/\s+/)
          .filter((word) => !/\d/.test(word))
          .join(' '),
      ),
    );
    const earlier = new Set(states.slice(0, -1).flat());
    return new Set(states.at(-1)?.filter((line) => !earlier.has(line))).size;
  }
  return owners
    .map((owner) => ({ name: owner.name, count: countNew(owner) }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
}
