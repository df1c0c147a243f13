/** Reads the Train Ticket cases of Nezha (https://github.com/IntelligentDDS/Nezha). Each service is an owner. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'csv-parse/sync';
import type { Incident } from './incident.ts';

const day = '2023-01-29';
const minuteMs = 60_000;
const windowMinutes = 3;

const serviceOf = (pod: string) => pod.replace(/-\w+-\w+(\.csv)?$/, '');

export function* readNezha(folder: string): Generator<Incident> {
  const data = join(folder, 'rca_data', day);
  const faults: Record<string, Record<string, string>[]> = JSON.parse(
    readFileSync(join(data, `${day}-fault_list.json`), 'utf8'),
  );
  const pastFolder = join(folder, 'construct_data', day, 'log');
  const past = readLogs(readdirSync(pastFolder).map((file) => join(pastFolder, file)));
  const metricFiles = readdirSync(join(data, 'metric')).filter((file) => file.endsWith('_metric.csv'));
  const metrics = new Map(
    metricFiles.map((file) => [
      serviceOf(file),
      readFileSync(join(data, 'metric', file), 'utf8').split('\n'),
    ]),
  );

  for (const fault of Object.values(faults).flat()) {
    const since = Date.parse(`${fault.inject_time}Z`);
    const until = since + windowMinutes * minuteMs;
    const paths = Array.from({ length: windowMinutes }, (_, at) => {
      const minute = new Date(since + at * minuteMs).toISOString().slice(11, 16);
      return join(data, 'log', `${minute.replace(':', '_')}_log.csv`);
    });
    const logs = readLogs(paths.filter(existsSync));
    const isKnownByThen = (row: string, at: number) =>
      at === 0 || Date.parse(`${row.slice(0, 19)}Z`) <= until;

    const owners = [...metrics].map(([name, rows]) => ({
      name,
      metrics: rows.filter(isKnownByThen).join('\n'),
      log: {
        // The fault-free minute is moved before every fault.
        before: (past.get(name) ?? []).map(({ Log }) =>
          Log!.replace(`"time":"${day}T08`, `"time":"${day}T07`),
        ),
        inside: (logs.get(name) ?? [])
          .filter(({ Timestamp }) => Date.parse(Timestamp!) >= since)
          .map(({ Log }) => Log!),
      },
    }));
    yield {
      id: fault.inject_time!,
      kind: fault.inject_type!,
      faultyOwner: serviceOf(fault.inject_pod!),
      window: { since, until },
      owners,
      lacksLogs: !paths.every(existsSync),
    };
  }
}

function readLogs(paths: readonly string[]) {
  const rows = paths.flatMap((path) =>
    parse<Record<string, string>>(readFileSync(path), {
      columns: true,
      relax_quotes: true,
      relax_column_count: true,
    }),
  );
  // The data has only the first piece of a long message. Left open, it would take in the next message.
  for (const row of rows) row.Log = row.Log!.replace(/(?<!\\n)","stream":/, '\\n$&');
  rows.sort((a, b) => Number(BigInt(a.TimeUnixNano!) - BigInt(b.TimeUnixNano!)));
  return Map.groupBy(rows, ({ PodName }) => serviceOf(PodName!));
}
