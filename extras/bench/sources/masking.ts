/** How many lines of public data the masker changes, and its CPU time against parsing the same log. */
import { readFileSync } from 'node:fs';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { maskCredentials } from '../../../apps/masking/credentials.ts';
import { maskFile } from '../../../apps/masking/mask-file.ts';
import { note } from '../../../cli/terminal/screen.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { atMost, type BenchReport, describeMachine } from '../report.ts';

const toAccessLine = (at: number) =>
  `10.4.${at % 250}.17 - - [10/Mar/2026:08:14:07 +0000] "GET /api/orders/${at * 7919}?page=2 HTTP/1.1" 200 ${at} "https://shop.example.org/cart" "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/126.0 Safari/537.36"`;
const toJsonLine = (at: number) =>
  JSON.stringify({
    time: new Date(at * 1e6),
    level: 'info',
    message: 'order paid',
    order: `ord-${at * 7919}`,
    user: `u${at}@example.org`,
    status_code: 200,
    ms: at % 900,
  });

/** With `data`, it prints each masked line of that folder, so that the lines can be labelled. */
export async function runMaskingBench({
  data,
  megabytes = 200,
}: {
  readonly data?: string | undefined;
  readonly megabytes?: number;
}): Promise<BenchReport> {
  const report = { bench: 'masking', machine: describeMachine() };
  if (data !== undefined) return { ...report, figures: await countMasked(data), goals: [] };

  async function time(write: (at: number) => string, work: (chunk: string) => unknown): Promise<number> {
    const lines = Array.from({ length: 1e6 / write(5_000).length }, (_, at) => write(at));
    const chunk = Buffer.from(lines.join('\n')).toString();
    const before = process.cpuUsage();
    for (let count = 0; count < megabytes; count += 1) await work(chunk);
    const { user, system } = process.cpuUsage(before);
    return Math.ceil((user + system) / 1_000);
  }

  const figures = {
    megabytes,
    accessMs: await time(toAccessLine, maskCredentials),
    jsonMs: await time(toJsonLine, maskCredentials),
    parseMs: await time(toJsonLine, (chunk) => chunk.split('\n').map((line) => JSON.parse(line))),
  };
  const ratio = Number((figures.jsonMs / figures.parseMs).toFixed(2));
  return { ...report, figures, goals: [atMost('CPU time against JSON.parse', ratio, 1)] };
}

async function countMasked(folder: string) {
  const counts = { lines: 0, maskedLines: 0 };
  for (const { file, path } of listFolder(folder).files) {
    const text = readFileSync(path, 'utf8');
    // Loghub repeats each log as a table.
    if (text.includes('\0') || /\.log_\w+\.csv$/.test(file)) continue;

    const masked = (await maskFile(file, text)).split('\n');
    for (const [at, line] of text.split('\n').entries()) {
      if (line.trim() !== '') counts.lines += 1;
      if (line === masked[at]) continue;
      counts.maskedLines += 1;
      note(`${file}:${at + 1}: ${masked[at]!.trim()}`);
    }
  }
  if (counts.lines === 0) throw new AmpError('AMP-1502', `${folder} has no text files.`);
  return counts;
}
