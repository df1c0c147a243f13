/** Voting for agents that read and write only text: commands, A2A agents and assistants. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Question } from '../../../client/decisions/index.ts';
import { type TeamContent, waitFor } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';

export type TextBallot = Pick<Question, 'question' | 'options' | 'rule'>;

export interface TextVote {
  /** Empty for an abstention. */
  readonly choice: readonly string[];
  readonly opinion?: string;
}

const abstain = 'abstain';
const opinionCharsMax = 1_000;
const confirmMs = 10_000;

/** The ballot as a request that `readVote` can read the reply to. */
export function describeBallot({ question, options, rule }: TextBallot): string {
  const wanted =
    {
      ranked: 'the options, the best first, one per line',
      approval: 'each option that you approve of, one per line',
    }[rule] ?? 'one option on the first line';
  const listed = options.map((option) => `- ${option}`).join('\n');
  return `${question}\n\nOptions:\n${listed}\n\nReply with ${wanted}, or with "${abstain}". Your reasons may follow.`;
}

/**
 * Reads `{ choice, opinion }`, or a text whose first lines are options.
 * @throws AmpError AMP-1855 if the reply names no option
 */
export function readVote(reply: TeamContent, { options, rule }: TextBallot): TextVote {
  const lines = (typeof reply === 'string' ? reply.split('\n') : [reply.choice ?? '{…}'].flat())
    .map((line) => String(line).trim())
    .filter((line) => line !== '');
  const fold = (text: string) => text.trim().normalize().toLowerCase();
  const named = lines.map(
    (line) =>
      options.find((option) => option === line) ??
      options.find((option) => [fold(line), fold(line.replace(/^- /, ''))].includes(fold(option))),
  );
  const leading = named.includes(undefined) ? named.indexOf(undefined) : named.length;
  if (leading === 0 && fold(lines[0] ?? abstain) !== abstain) {
    throw new AmpError('AMP-1855', `The reply "${oneLine(lines[0]!, 100)}" is not one of the options.`);
  }
  const count = rule === 'ranked' || rule === 'approval' ? leading : Math.min(1, leading);
  const reasons = typeof reply === 'string' ? lines.slice(Math.max(1, count)).join(' ') : reply.opinion;
  const opinion = oneLine(String(reasons ?? ''), opinionCharsMax);
  return { choice: [...new Set(named.slice(0, count) as string[])], ...(opinion !== '' && { opinion }) };
}

/** Resolves when the node has signed and stored the vote. @throws AmpError why the node refused it */
export async function castVote(agent: Agent, decision: string, vote: TextVote): Promise<void> {
  const onTimeout = (): never => {
    throw new AmpError('AMP-1505', 'The node did not confirm the vote. Try again.');
  };
  const confirmed = waitFor<void>({ timeoutMs: confirmMs, onTimeout }, (resolve, reject) => [
    agent.on('event', (_, event) => event.kind === 'voted' && event.decision === decision && resolve()),
    agent.on('error', (error) => error.facts.about === decision && reject(error)),
  ]);
  agent.tellNode({ type: 'vote', decision, ...vote });
  await confirmed;
}
