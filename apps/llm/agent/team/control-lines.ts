/** The lines at the end of a draft that are meant for the code: a gap, a conflict, or that no document is needed. */

import type { Evidence, Poll } from '../../../../protocol/job/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';

export const conflictWord = 'CONFLICT';
export const missingWord = 'MISSING';
export const generalWord = 'GENERAL';
export const controlWords = [conflictWord, missingWord, generalWord];

export const conflictRule = `If sources contradict each other on a fact that the answer depends on, follow the best one, and end with one line that lists each side with its sources, your choice first; "you" is your own knowledge. Example: ${conflictWord}: 12 km [2][you] | 15 km [1]`;
export const missingRule = `If you cannot answer the request or a part of it, say so, and end with one line: ${missingWord}: what is missing`;
export const researchRules = [
  `If sources disagree and neither replaces the other, end with a line like this, your choice first: ${conflictWord}: 12 km [2] | 15 km [1]`,
  missingRule,
  `If the request is not about the documents, answer it, and end with the line: ${generalWord}`,
].join('\n');

const conflictLine = new RegExp(`(?:^|\\n\\n?)[^\\w\\n]*${conflictWord}[^\\w\\n]*:(.*)`);
/** LLMs also write the marker at the end of their last sentence. */
const missingLine = new RegExp(`(?:^[^\\w\\n]*|(?<=[.!?] )\\**)${missingWord}[^\\w\\n]*:(.+)$`, 'gm');
const generalLine = new RegExp(`\\n[^\\w\\n]*${generalWord}\\W*$`);

export function readControlLines(draft: string) {
  const missing = [...draft.matchAll(missingLine)]
    .map((line) => line[1]!.replaceAll('*', '').trim())
    .join('; ');
  const text = draft.replace(conflictLine, '').replaceAll(missingLine, '').trimEnd();
  return {
    text: text.replace(generalLine, '').trim() || draft,
    missing: missing === '' ? undefined : missing,
    isGeneral: generalLine.test(text),
  };
}

/** The sides of a conflict that the draft reports, the lead's choice first. `own` stands for the lead's own knowledge. */
export function readConflict(
  draft: string,
  evidence: readonly Evidence[],
  own?: (text: string) => Evidence,
): Poll['options'] {
  const citation = /\[([^\]]*)\]/g;
  const sides = (conflictLine.exec(draft)?.[1]?.split('|') ?? []).map((side) => {
    const label = oneLine(side.replaceAll(citation, '').replaceAll('*', ''), 200);
    const cited = [...side.matchAll(citation)].flatMap((match) => match[1]!.split(/[\s,]+/));
    return {
      label,
      evidence: cited.flatMap(
        (citation) => (citation === 'you' ? own?.(label) : evidence[Number(citation) - 1]) ?? [],
      ),
    };
  });
  const distinct = sides.filter(
    ({ label, evidence: some }, at) =>
      label !== '' && some.length > 0 && sides.findIndex((side) => side.label === label) === at,
  );
  // A small LLM may copy the rule's example.
  const isExample =
    distinct.every(({ label }) => /^1[25] km$/.test(label)) &&
    !evidence.some(({ text }) => /\b1[25] ?k/i.test(text));
  return distinct.length < 2 || isExample ? [] : distinct.slice(0, 8);
}
