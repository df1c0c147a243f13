/** Streams the lead's unfinished answer to the requester. */
import { jobMessage } from '../../../protocol/job/messages.ts';
import { expressMark } from '../../../protocol/own-marks.ts';
import { listCitations, replaceCitations } from '../../documents/index.ts';
import { controlWords } from './control-lines.ts';
import type { Member } from './member.ts';

/** A draft is of no use once the answer exists, so its pieces are not stored for long. */
const pieceTtlMs = 30_000;

export interface DraftSender {
  add(piece: string): void;
  /** Withdraws the text so far, because another LLM call begins. */
  restart(): void;
}

/**
 * Sends each piece at once, or together with the next ones while an earlier message is under way. A control line ends
 * the stream. With `isRenumbered`, citations are numbered as in the finished answer: in the order of their first use.
 */
export function createDraftSender({ job }: Member, isRenumbered: boolean): DraftSender {
  const { asker, goalId = '' } = job.space.view();
  let text = '';
  let sent: string | undefined;
  let isSending = false;

  function visibleText(): string {
    const lines = text.trimStart().split('\n');
    const end = lines.findIndex((line, at) => {
      const start = line.replace(/^\W*/, '');
      return controlWords.some(
        (word) =>
          start.startsWith(word) || (at === lines.length - 1 && start !== '' && word.startsWith(start)),
      );
    });
    const visible = lines
      .slice(0, end < 0 ? undefined : end)
      .join('\n')
      .trimEnd()
      .replace(/[\ud800-\udbff]$/, '');
    if (!isRenumbered) return visible;
    const cited = listCitations(visible);
    return replaceCitations(visible.replace(/\[[\d\s,;–-]*$/, ''), (number) => cited.indexOf(number) + 1);
  }

  async function flush(): Promise<void> {
    if (isSending || asker === undefined) return;
    isSending = true;
    try {
      for (let now = visibleText(); now !== (sent ?? '') && !job.signal.aborted; now = visibleText()) {
        const offset = sent !== undefined && now.startsWith(sent) ? sent.length : 0;
        sent = now;
        const message = jobMessage(goalId, { draft: { offset, text: now.slice(offset) } });
        await job.agent.send({
          ...message,
          to: asker,
          space: job.space.id,
          ttlMs: pieceTtlMs,
          ext: { [expressMark]: true },
        });
      }
    } finally {
      isSending = false;
    }
  }

  function show(next: string): void {
    text = next;
    flush().catch(job.onProblem);
  }

  return { add: (piece) => show(text + piece), restart: () => show('') };
}
