/** The two fast paths that a query runs for every line. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeLines } from '../../sql/encode-lines.ts';
import { createRequestReader } from './requests/request-reader.ts';
import { chooseTimeFormat } from './timestamps.ts';

const writers: readonly ((iso: string) => string)[] = [
  (iso) => `${iso} INFO since 2026-03-09T08:00:00.000Z`,
  (iso) => `{"level":"info","time":"${iso.replace(/\.?0*Z/, 'Z')}"}`,
  (iso) => `${iso.slice(0, 19)},${iso.slice(20, 23)}456 +0${Number(iso[22]) % 2}00 ready`,
  (iso) => `10.0.0.${Number(iso.slice(20, 23))} - - [09/Mar/2026:${iso.slice(11, 19)} -0700] "GET /" 200 1`,
  (iso) => `Mar  9 ${iso.slice(11, 19)} host cron: ran`,
];

test.each(writers)('a line has the same time after other lines as alone (%#)', async (write) => {
  const offsets = await fc.sample(fc.noBias(fc.nat(130_000)), { seed: 1, numRuns: 150 });
  const lines = offsets.map((ms) => write(new Date(Date.UTC(2026, 2, 9, 8) + ms).toISOString()));
  const open = () => chooseTimeFormat(lines.slice(0, 3), Date.UTC(2026, 5))!;
  const format = open();
  expect(lines.map((line) => format.read(line))).toEqual(lines.map((line) => open().read(line)));
});

test.each([
  [
    '::1 - ann [09/Mar/2026:08:00:00 +0000] "GET /ü?a=\\"1 HTTP/2.0" 200 12 "-"',
    '::1|ann|GET|/ü|a=\\"1|200|12',
  ],
  [
    'nginx[7]: shop:443 192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "HEAD / HTTP/1.1" 304 -',
    '192.0.2.1||HEAD|/||304|',
  ],
  ['192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "\\x16\\x03" 400 0', '192.0.2.1|||||400|0'],
  ['[09/Mar/2026 08:00:00] "POST /login HTTP/1.1" 302 0', '||POST|/login||302|0'],
  ['[main] "ready" in 200 ms', '||||||'],
])('the fields of %s', (line, fields) => {
  const { rows } = encodeLines({
    fileNumber: 1,
    firstLine: 10,
    texts: [line],
    times: [1_700_000_000_007],
    requests: createRequestReader({ file: 'web.log' }),
  });
  expect(rows.toString().replaceAll('\x1f', '|')).toBe(`1|10|1700000000007|${line}|${fields}|||\n`);
});
