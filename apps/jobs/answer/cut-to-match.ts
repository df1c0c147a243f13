/** Shortens a long passage or commit for the screen. `ampmesh why` and `--json` have the whole fact. */
import type { PooledFact } from '../../../protocol/job/messages.ts';
import { hasWhole } from '../../../protocol/sources/index.ts';
import { isCommit } from '../../sources/follow/list-clues.ts';
import { weighQuestion } from '../../sources/follow/weigh-question.ts';

const charsMax = 600;

/** Keeps the first line, and the lines around the one that has the link or most of the question. */
export function cutToMatch({ text, link, isRecord }: PooledFact, question: string): string {
  const mustStayWhole = () => isRecord && !isCommit(text);
  if (text.length <= charsMax || mustStayWhole() || (link ?? question) === '') return text;
  const lines = text.split('\n');
  const { cover } = weighQuestion(question, lines);
  const scores = lines.map((line) => (link === undefined ? cover(line) : Number(hasWhole(line, link))));
  const best = scores.indexOf(Math.max(...scores));

  const kept = new Set([...lines.keys()].filter((at) => at === 0 || isCommit(lines[at]!)));
  let chars = 0;
  for (const at of [...lines.keys()].sort((a, b) => Math.abs(a - best) - Math.abs(b - best))) {
    if (chars > charsMax) break;
    chars += lines[at]!.length + 1;
    kept.add(at);
  }
  return lines
    .flatMap((line, at) => {
      if (kept.has(at)) return line;
      return kept.has(at - 1) ? '…' : [];
    })
    .join('\n');
}
