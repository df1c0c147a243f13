/** One job for a caller at a door, from the question to an answer that can be stored. */
import { composeAnswer } from '../../client/answer/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { ask, type JobResult } from '../../client/job/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { followJob } from '../ask/job-timeline.ts';

export interface CallerQuestion {
  readonly question: string;
  readonly files: readonly FileReference[];
  /** Ends the job with what there is. */
  readonly signal: AbortSignal;
  /** A line of the job's timeline. Other agents wrote it. */
  readonly onStep: (step: string) => void;
}

export interface CallerAnswer {
  readonly end: JobResult['end'];
  /** Markdown. */
  readonly text: string;
  /** What is missing or doubted, a line each. */
  readonly open: readonly string[];
  readonly authors: readonly { readonly did: string; readonly name: string }[];
  readonly files: readonly (FileReference & { readonly from: string })[];
}

/** @throws AmpError AMP-1406 when nobody can help */
export async function askForCaller(agent: Agent, asked: CallerQuestion): Promise<CallerAnswer> {
  const say = (who: string, what: string) => asked.onStep(`${who} ${what}`);
  let stopFollowing: (() => void) | undefined;
  try {
    const result = await ask(agent, {
      query: asked.question,
      files: asked.files,
      signal: asked.signal,
      onOffer: ({ name, offer }) => say(name, `offers: ${offer}`),
      onJudging: (name) => say(name, 'is thinking about whether it can help'),
      onSpace(space) {
        stopFollowing?.();
        stopFollowing = followJob({ space, say });
      },
    });
    const { text, open, parts } = composeAnswer(result);
    const authors = new Map(parts.map(({ by, contribution }) => [contribution.author, by]));
    const files = result.contributions.flatMap(({ attachments, author }) =>
      attachments.map((file) => [`${file.sha256} ${file.name}`, { ...file, from: author }] as const),
    );
    return {
      end: result.end,
      text,
      open,
      authors: [...authors].map(([did, name]) => ({ did, name })),
      files: [...new Map(files).values()],
    };
  } finally {
    stopFollowing?.();
  }
}
