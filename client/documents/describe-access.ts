/** A folder's rule and its access log in words, for the command line and the web UI. */
import { countOf } from '../../protocol/count-of.ts';
import type { AudienceRule } from '../../protocol/privacy/index.ts';
import type { DocumentAccess } from './passage.ts';

export interface SharedFolderAccess {
  /** The owner's name. */
  readonly name: string;
  readonly rule: AudienceRule;
  /** The newest last. */
  readonly entries: readonly DocumentAccess[];
  /** Earlier entries match too. */
  readonly hasMore: boolean;
  /** Lines that could not be read, such as one that a crash cut off. */
  readonly damagedCount: number;
}

export function describeRule({ audience, readers = [], allowsHosted }: AudienceRule): string {
  if (audience === undefined) return 'is open to the whole mesh';
  const runners = ['you', 'the person who asks', ...readers].join(', ');
  const hosted = allowsHosted === false ? ', unless their model is hosted' : '';
  return `is shared with ${audience.join(', ') || 'nobody'}. LLM agents may read it if they are run by: ${runners}${hosted}`;
}

export function describeAccess({
  person,
  requester,
  by,
  action,
  readers = [],
  refusal,
  files,
}: DocumentAccess) {
  const sent = files.map(({ file, pages }) =>
    pages.length === 0 ? file : `${file} (p. ${pages.join(', ')})`,
  );
  const team = readers.map((did) => `…${did.slice(-8)}`).join(', ');
  const admitted = `admitted ${countOf(readers.length, 'LLM agent')}: ${team}`;
  return {
    who: person ?? `unnamed (…${requester.slice(-8)})`,
    what: `${action} by ${by}`,
    result:
      refusal === undefined
        ? action === 'admit'
          ? admitted
          : sent.join(', ') || 'nothing'
        : `refused: ${refusal}`,
  };
}
