/** Lets an external program vote: each ballot runs it once, and its result is the vote. */

import type { Question } from '../../../client/decisions/index.ts';
import {
  answerBallots,
  answerInvitation,
  isVoteInvitation,
  notItsDomain,
  reasonOf,
} from '../../../client/internal.ts';
import type { MessageId } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import { describeBallot, readVote, type TextVote } from './ballots.ts';
import { withTaskFolder } from './task-folder.ts';
import type { OutsideWorker } from './worker-types.ts';

const timerMsMax = 2 ** 31 - 1;

/** A program that does not vote refuses the invitation, so that the requester does not wait for it. */
export function serveVotes(worker: OutsideWorker, seat: AgentSeat, isVoter: boolean) {
  const { agent, warn } = seat;
  const stopped = new AbortController();
  const running = new Set<Promise<TextVote>>();
  const onProblem = (error: unknown) => warn(`could not vote: ${reasonOf(error)}`);
  let refusal = isVoter ? undefined : 'it was started without --vote';

  async function run({ decision, from, deadlineAt, question, options, rule }: Question): Promise<TextVote> {
    if (refusal !== undefined) throw new Error(refusal);
    if (running.size >= worker.concurrencyMax) throw new Error('it is busy with other ballots');
    const ballot = { question, options, rule };
    const text = describeBallot(ballot);
    const late = AbortSignal.timeout(Math.min(timerMsMax, Math.max(0, deadlineAt - Date.now())));
    const signal = AbortSignal.any([stopped.signal, late]);
    const head = { id: decision as MessageId, from, fencing: 1, isResumed: false, revise: undefined };
    const work = { ...head, content: text, deadlineAt, signal };
    const input = { files: [], from, outputCountMax: limits.attachmentsMax };
    const { value } = await withTaskFolder(agent, input, (place) =>
      worker.vote!({ work, text, ballot, ...place }, seat),
    );
    const vote = readVote(value, ballot);
    seat.note(`votes: ${oneLine(vote.choice.join(', ') || 'abstention', 80)}`);
    return vote;
  }

  function vote(question: Question): Promise<TextVote> {
    const cast = run(question)
      .catch((error: unknown) => {
        if (reasonOf(error) !== notItsDomain) warn(`abstains: ${reasonOf(error)}`);
        return { choice: [] };
      })
      .finally(() => running.delete(cast));
    running.add(cast);
    return cast;
  }

  const endings = [
    answerBallots(agent, vote, onProblem),
    agent.on('message', (message) => {
      if (isVoteInvitation(agent, message)) answerInvitation(agent, message, refusal).catch(onProblem);
    }),
  ];
  return {
    async drain(): Promise<void> {
      refusal ??= 'it is stopping';
      await Promise.all(running);
    },
    stop(): void {
      for (const end of endings) end();
      stopped.abort();
    },
  };
}
