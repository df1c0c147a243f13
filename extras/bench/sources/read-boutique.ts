/**
 * Reads the Boutique cases of Cloud-OpsBench (https://github.com/LLM4Ops/Cloud-OpsBench). Each service and each node is
 * an owner, and `cluster` has the rest. A case has no past of its logs and state, so three other cases stand in for it.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Incident, OwnerData } from './incident.ts';

const hourMs = 3_600_000;
const window = { since: Date.UTC(2026, 0, 1, 12), until: Date.UTC(2026, 0, 1, 13) };
const pastCount = 3;

/** Every third case is for tuning. Only those stand in for a past. */
export function* readBoutique(folder: string, part: 'tuning' | 'held-out'): Generator<Incident> {
  const cases = globSync('*/*/metadata.json', { cwd: folder })
    .sort()
    .map((file) => {
      const { result } = JSON.parse(readFileSync(join(folder, file), 'utf8'));
      const id = dirname(file);
      const isTuning = Number(basename(id)) % 3 === 0;
      return {
        id,
        isTuning,
        object: String(result.fault_object),
        kind: `${dirname(id)}: ${result.root_cause}`,
      };
    });
  const read = (id: string, file: string) => {
    const path = join(folder, id, 'raw_data', file);
    return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
  };
  const readCase = (id: string) => ({
    logs: JSON.parse(read(id, 'logs.json') ?? '{}') as Record<string, string[]>,
    states: JSON.parse(read(id, 'k8s_states.json') ?? '{}') as Record<string, string>,
  });

  for (const [position, one] of cases.entries()) {
    if (one.isTuning !== (part === 'tuning')) continue;
    const others = cases.filter(
      ({ id, isTuning, object }) => isTuning && object !== one.object && dirname(id) !== dirname(one.id),
    );
    const past = Array.from({ length: pastCount }, (_, at) =>
      readCase(others[(position + Math.floor((at * others.length) / pastCount)) % others.length]!.id),
    );
    const now = readCase(one.id);
    const names = listOwners([...past, now].flatMap(({ states }) => Object.keys(states)));
    const metrics = read(one.id, 'metrics.csv');
    const lacksLogs = Object.keys(now.logs).length === 0;

    const owners = names.map((name): OwnerData => {
      const stamp = (lines: readonly string[] = [], fromMs = window.since) =>
        [lines].flat().map((line, at) => `${new Date(fromMs + at).toISOString()} ${line}`);
      const timeOf = (at: number) => window.since + (at - pastCount) * hourMs;
      return {
        name,
        log: {
          before: lacksLogs ? [] : past.flatMap(({ logs }, at) => stamp(logs[name], timeOf(at))),
          inside: stamp(now.logs[name]),
        },
        metrics: metrics && selectMetrics(metrics, name),
        snapshots: [...past, now].map(({ states }, at) => ({
          at: timeOf(at),
          text: selectState(states, name, names),
        })),
      };
    });
    const faulty = one.object.split('/')[1]!;
    yield { ...one, faultyOwner: names.includes(faulty) ? faulty : 'cluster', window, owners, lacksLogs };
  }
}

function listOwners(commands: readonly string[]): string[] {
  const named = commands.flatMap(
    (command) => /describe (?:deployments|nodes) (\S+)/.exec(command)?.[1] ?? [],
  );
  return [...new Set(named), 'cluster'].sort();
}

function selectState(
  states: Readonly<Record<string, string>>,
  owner: string,
  owners: readonly string[],
): string {
  const own = Object.entries(states).filter(([command]) => {
    const object = /^kubectl describe \S+ (\S+)/.exec(command)?.[1];
    return object !== undefined && (owners.find((name) => object.startsWith(name)) ?? 'cluster') === owner;
  });
  return own.map(([, output]) => output).join('\n');
}

/** The data does not say when a fault began, so the first third of the rows is the past. */
function selectMetrics(csv: string, owner: string): string | undefined {
  const [header = [], ...rows] = csv
    .trim()
    .split(/\r?\n/)
    .map((line) => line.split(','));
  const isOwn = (_: string, at: number) => header[at]?.startsWith(`${owner}-`);
  const columns = header.filter(isOwn).map((name) => name.slice(owner.length + 1));
  if (columns.length === 0) return undefined;

  const timeOf = (at: number) =>
    new Date(window.since + (at - Math.floor(rows.length / 3)) * 5_000).toISOString();
  return [['time', ...columns], ...rows.map((row, at) => [timeOf(at), ...row.filter(isOwn)])].join('\n');
}
