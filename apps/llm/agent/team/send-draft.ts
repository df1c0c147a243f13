/** Streams the lead's unfinished answer to the requester. */
import { listCitations, replaceCitations } from '../../../documents/client/index.ts';
import { createDraftWriter } from '../../../jobs/job/index.ts';
import { controlWords } from './control-lines.ts';
import type { Member } from './member.ts';

export interface DraftSender {
  add(piece: string): void;
  /** Withdraws the text so far, because another LLM call begins. */
  restart(): void;
}

/**
 * A control line ends the stream. With `isRenumbered`, citations are numbered as in the finished answer: in the
 * order of their first use.
 */
export function createDraftSender({ job }: Member, isRenumbered: () => boolean): DraftSender {
  let text = '';
  const flush = createDraftWriter(job.notifyRequester, { read: visibleText, signal: job.signal });

  function visibleText(): string {
    const lines = text.trimStart().split('\n');
    const end = lines.findIndex((line, at) => {
      const start = line.replace(/^\W*/, '');
      return controlWords.some((word) => {
        const mayBeUnfinished = at === lines.length - 1 && start !== '' && word.startsWith(start);
        return start.startsWith(word) || mayBeUnfinished;
      });
    });
    const visible = lines
      .slice(0, end < 0 ? undefined : end)
      .join('\n')
      .trimEnd()
      .replace(/[\ud800-\udbff]$/, '');
    if (!isRenumbered()) return visible;
    const cited = listCitations(visible);
    return replaceCitations(visible.replace(/[[【][\d\s,;–-]*$/, ''), (number) => cited.indexOf(number) + 1);
  }

  function show(next: string): void {
    text = next;
    flush().catch(job.onProblem);
  }

  return { add: (piece) => show(text + piece), restart: () => show('') };
}
