/** The last step before records leave their owner: it masks credentials, and fits the reply into its limits. */

import { countOf } from '../../../protocol/formatting/count-of.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  hasPart,
  hasWhole,
  recordsMax,
  type SourceRecord,
  type SourceReply,
  type SourceRequest,
  toCoverage,
} from '../../../protocol/sources/index.ts';
import { credentialMask, type MaskInit, maskCredentials } from '../../masking/credentials.ts';
import { clip } from '../scan/clip.ts';
import { createWordMatcher } from '../scan/collectors/collect-match.ts';
import { unmaskFor } from '../scan/rows.ts';
import { toMatchedText } from '../scan/scan.ts';
import type { Found } from '../scan/scan-inputs.ts';

/** A reply fits into one message, so that no copy of it enters a node's file store. */
const replyBytesMax = 44_000;
const maskedNotice = `Values shown as ${credentialMask} are masked, and no search matches them.`;

/**
 * A record that matched only inside a credential is dropped, with its count. So a request cannot test a guess of a
 * password.
 */
export async function releaseRecords(
  request: SourceRequest,
  found: Found,
  init: MaskInit = {},
): Promise<SourceReply> {
  const matcher = request.kind === 'match' ? createWordMatcher(request.text ?? '') : undefined;
  const groupOf = ({ identifier, file, count, score }: SourceRecord) =>
    `${identifier} ${count} ${score} ${file}`;
  const groups: SourceRecord[][] = [];

  for (const group of Map.groupBy(found.records, groupOf).values()) {
    const kept: SourceRecord[] = [];
    for (const record of group) {
      const text = await maskCredentials(record.text, unmaskFor(record, init));
      const isProbe =
        record.identifier !== undefined &&
        !hasWhole(text, record.identifier) &&
        !hasPart(text, record.identifier);
      const hasLostScore = () =>
        matcher !== undefined && matcher.score(toMatchedText({ ...record, text })).share < record.score!;
      if (isProbe || hasLostScore()) {
        continue;
      }
      const place = record.place && oneLine(record.place, 300);
      kept.push({ ...record, place, text: clip(text, record.identifier ?? matcher?.prefixes?.[0]) });
    }
    groups.push(
      kept.length === group.length
        ? kept
        : kept.map((record) => ({ ...record, count: kept.length, firstAt: undefined, lastAt: undefined })),
    );
  }

  const records = takeInTurns(groups);
  const lostCount = groups.filter(([first]) => first !== undefined && !records.includes(first)).length;
  const gaps = [...found.gaps];
  if (lostCount > 0) {
    gaps.push({
      severity: 'cut',
      text: `The reply had no room for ${countOf(lostCount, 'more group')} of records.`,
    });
  }
  if (records.some(({ text }) => text.includes(credentialMask))) {
    gaps.push({ severity: 'masked', text: maskedNotice });
  }

  const coverage = toCoverage(found.read, gaps);
  return { records, coverage, notices: coverage.gaps.map(({ text }) => text) };
}

/** The groups take turns. `count` still tells the reader how many records a group has. */
function takeInTurns(groups: readonly (readonly SourceRecord[])[]): SourceRecord[] {
  const inTurns = groups
    .flatMap((group) => group.map((record, turn) => ({ record, turn })))
    .sort((a, b) => a.turn - b.turn);
  const chosen = new Set<SourceRecord>();
  let bytes = 0;
  for (const { record } of inTurns.slice(0, recordsMax)) {
    bytes += Buffer.byteLength(JSON.stringify(record));
    if (bytes <= replyBytesMax) chosen.add(record);
  }
  return groups.flat().filter((record) => chosen.has(record));
}
