/** How much the team has read. Code counts it, because an LLM does not know what it was not shown. */

import { countOf } from '../../../../protocol/formatting/count-of.ts';
import type { Evidence, Gap } from '../../../../protocol/job/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { tableName } from '../../../documents/client/index.ts';
import { measureBatch } from '../research/ask-each.ts';
import { type Member, teamOf } from './member.ts';

const filesShownMax = 8;

/** `seen` are all sources that the LLM had, and `used` are the sources of its answer. */
export function measureCoverage(member: Member, seen: readonly Evidence[], used: readonly Evidence[]) {
  const keyOf = ({ owner, file }: Evidence) => `${owner} ${file}`;
  const passages = Map.groupBy(
    seen.filter(({ passageCount }) => passageCount !== undefined),
    keyOf,
  );
  // A query or `ask_each` has covered the whole file.
  const whole = new Set(
    used.filter(({ passageCount, isRecord }) => passageCount === undefined && !isRecord).map(keyOf),
  );
  const files = [...new Set(used.map(keyOf))]
    .filter((key) => passages.has(key) && !whole.has(key))
    .map((key) => passages.get(key)!);
  const partly = files
    .filter((own) => own.length < own[0]!.passageCount! || own[0]!.notices !== undefined)
    .map(({ length, 0: first }) => {
      const share = `${length} of ${first!.passageCount} passages`;
      const name = oneLine(first!.file!, 100);
      if (length >= first!.passageCount!) return `${name}, apart from what is noted`;
      return tableName.test(name) ? `only some rows of ${name} (${share})` : `${share} of ${name}`;
    });
  const batches = teamOf(member).batches.map((batch) => ({ ...batch, ...measureBatch(member, batch) }));
  const parts = [
    ...batches.map(({ readCount, files: { length } }) => `${readCount} of ${countOf(length, 'file')} whole`),
    ...(files.length > partly.length ? [`${countOf(files.length - partly.length, 'cited file')} whole`] : []),
    ...partly.slice(0, filesShownMax),
    ...(partly.length > filesShownMax
      ? [`parts of ${countOf(partly.length - filesShownMax, 'more file')}`]
      : []),
  ];
  const gaps = batches.flatMap(({ unread, files: { length } }): Gap[] =>
    unread.length === 0
      ? []
      : [
          {
            text: oneLine(`${unread.length} of ${length} files: ${unread.join('; ')}`, 500),
            reason: 'not read',
          },
        ],
  );
  const rest = batches.length === 0 ? ' Other files were only searched.' : '';
  return {
    coverage: parts.length === 0 ? undefined : oneLine(`Read ${parts.join('; ')}.${rest}`, 1_000),
    gaps,
  };
}
