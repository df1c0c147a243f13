/** Generates the application log of one host. */
import { appendFileSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';

export const errorText = 'basket total is undefined';

const startMs = Date.UTC(2026, 2, 10);
const routes = ['cart', 'items', 'home'];

/** Appends about this many bytes, and returns the number of new lines with `errorText`. */
export function writeLog(file: string, bytes: number, seed: number): number {
  const lines: string[] = [];
  let errorCount = 0;

  for (let size = 0; size < bytes; size += lines.at(-1)!.length) {
    const random = crc32(`${seed} ${lines.length}`);
    const time = new Date(startMs + lines.length * 100).toISOString();
    const request = `req-${random.toString(16).padStart(8, '0')}`;
    const isError = random % 199 === 0;
    if (isError) errorCount += 1;
    lines.push(
      isError
        ? `${time} ERROR ${request} TypeError: ${errorText}\n`
        : `${time} INFO ${request} GET /${routes[random % routes.length]} 200 in ${5 + (random % 80)} ms\n`,
    );
  }

  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, lines.join(''));
  return errorCount;
}
