/** Generated strings of `log_format`, which a real nginx writes, against what its clients saw. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { bitOf, fields } from '../../../apps/sources/kinds/log/requests/fields.ts';
import { createRequestReader } from '../../../apps/sources/kinds/log/requests/request-reader.ts';
import { makeFolder } from './local-share.ts';
import { loadCount, sendLoad } from './web-servers.ts';

type Sent = Awaited<ReturnType<typeof sendLoad>>;

export const formatCount = 400;

/** Half are edits of the combined format, and half are arbitrary. */
function generateFormats(seed: number, count: number): Promise<string[]> {
  const combined = [
    '$remote_addr',
    '-',
    '$remote_user',
    '[$time_local]',
    '"$request"',
    '$status',
    '$body_bytes_sent',
    '"$http_referer"',
    '"$http_user_agent"',
  ];
  const others = [
    '$host',
    '"$host"',
    '$request_time',
    '$request_length',
    '$scheme',
    '$connection',
    '"$http_x_forwarded_for"',
    '$upstream_status',
    'rt=$request_time',
  ];
  const edited = fc
    .array(fc.tuple(fc.constantFrom(...combined, ...others), fc.nat(11)), { minLength: 1, maxLength: 5 })
    .map((moves) =>
      moves
        .reduce(
          (parts, [part, to]) => parts.filter((candidate) => candidate !== part).toSpliced(to, 0, part),
          combined,
        )
        .join(' '),
    );
  const arbitrary = fc
    .tuple(
      fc.subarray([...others, ...combined.slice(6)]),
      fc.constantFrom(['"$request"'], ['$request'], ['$request_method', '$request_uri'], ['$uri']),
      fc.constantFrom('$time_iso8601', '$time_local', '$msec'),
      fc.constantFrom(' ', '|', '\\t', ' - '),
    )
    .chain(([some, request, time, separator]) => {
      const parts = [...some, ...request, time, '$status', '$remote_addr'];
      return fc.shuffledSubarray(parts, { minLength: parts.length }).map((all) => all.join(separator));
    });
  return fc.sample(fc.noBias(fc.oneof(edited, arbitrary)), { seed, numRuns: count });
}

/** The verdict on a log's lines, and on each field if all lines were read. Only `wrong` has no gap or notice. */
function judgeLog(lines: readonly string[], sent: Sent, logFormats: readonly string[]) {
  const { read, counts } = createRequestReader({ file: 'web.log', logFormats });
  const requests = lines.map(read);
  if (counts.requestCount < loadCount) {
    const isReported = counts.requestCount + counts.missedCount + counts.similarCount === loadCount;
    return [{ subject: 'lines', verdict: isReported && logFormats.length === 0 ? 'reported' : 'wrong' }];
  }

  const ofFields = fields.flatMap((field, position) => {
    if (field === 'duration') return [];
    const values = requests.map((request) => request!.values[position]);
    const untrue = values.filter((value, at) => value !== String(sent[at]![field]));
    if ((counts.unknownFields & bitOf(field)) === 0) {
      return { subject: field, verdict: untrue.length === 0 ? 'true' : 'wrong' };
    }
    if (untrue.length === 0) return { subject: field, verdict: 'true with a notice' };
    return { subject: field, verdict: untrue.some(Boolean) ? 'untrue with a notice' : 'null with a notice' };
  });
  return [{ subject: 'lines', verdict: 'read' }, ...ofFields];
}

/** With an even seed, requests have users, a host name and forwarded addresses. */
export async function judgeFormats(seed: number) {
  const formats = await generateFormats(seed, formatCount);
  const logs = makeFolder();
  const sent = await sendLoad('nginx', logs, formats, seed % 2 === 0);

  return formats.flatMap((format, at) => {
    const lines = readFileSync(join(logs, `${at}.log`), 'utf8').split('\n', loadCount);
    return [false, true].flatMap((isDeclared) =>
      judgeLog(lines, sent, isDeclared ? [format] : []).map((result) => ({ ...result, format, isDeclared })),
    );
  });
}
