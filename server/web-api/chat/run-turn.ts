/** Runs the job of one question on the node, so that it continues while no browser is open. */
import { EventEmitter } from 'node:events';
import { notFound } from '../../../apps/documents/client/index.ts';
import { describeRuns } from '../../../apps/jobs/answer/index.ts';
import { askOrRecall } from '../../../apps/jobs/ask/index.ts';
import type { AskInit } from '../../../apps/jobs/job/index.ts';
import { type Agent, reasonOf } from '../../../client/connection/index.ts';
import type { MeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { isPrivateJob } from '../../../protocol/privacy/index.ts';
import { applyEvent } from '../browser/chat-events.ts';
import type { ChatEvent } from '../browser/chat-types.ts';
import { hasLlm } from '../has-llm.ts';
import { type OpenQuestions, openQuestions } from '../open-questions.ts';
import { type BuildTurnInit, runBuildTurn } from './build-turn.ts';
import type { KeptTurn } from './chat-store.ts';
import { describeAnswer } from './describe-answer.ts';
import { findQuoted } from './find-quoted.ts';

export interface RunningTurn {
  current(): KeptTurn;
  /** `turn` events carry the turn as it is kept. */
  readonly events: EventEmitter<{ event: [ChatEvent] }>;
  readonly stop: AbortController;
  readonly reply: OpenQuestions['reply'];
  /** Resolves when the turn has ended, and never rejects. */
  readonly ended: Promise<KeptTurn>;
}

type TurnInit = Required<Pick<AskInit, 'conversation' | 'files'>> &
  Pick<BuildTurnInit, 'chat' | 'nodeFlags'> & {
    readonly takesQuestions: boolean;
    readonly mayApprove: boolean;
  };

const stepsMax = 200;
/** The reason with which a node ends its running turns. */
export const interruption = 'The node was stopped or restarted before the answer was complete. Ask again.';

export function runTurn(
  peer: MeshPeer,
  agent: Agent,
  first: KeptTurn,
  { conversation, files, takesQuestions, mayApprove, ...place }: TurnInit,
): RunningTurn {
  const events: RunningTurn['events'] = new EventEmitter().setMaxListeners(0) as RunningTurn['events'];
  const stop = new AbortController();
  let turn = first;

  function emit(event: ChatEvent): void {
    if (stop.signal.aborted) return;
    turn = applyEvent(turn, event) as KeptTurn;
    events.emit('event', event);
  }

  function addStep(step: string): void {
    if (turn.steps.length < stepsMax && turn.steps.at(-1) !== step) emit({ step });
  }

  const { onQuestion, reply } = openQuestions((dialogue) => emit({ turn: { ...turn, ...dialogue } }));

  function toStopped(last: KeptTurn): KeptTurn {
    if (stop.signal.reason !== interruption) return { ...last, state: 'stopped' };
    return { ...last, state: 'failed', draft: undefined, error: interruption };
  }

  async function run(): Promise<KeptTurn> {
    const { id, question: query, folders, build } = turn;
    if (build !== undefined) {
      const answer = await runBuildTurn(agent, turn, { ...place, signal: stop.signal, addStep });
      return { ...turn, state: 'done', answer };
    }
    const result = await askOrRecall(agent, {
      ...turn.askOptions,
      id,
      query,
      folders,
      files,
      signal: stop.signal,
      ...(conversation?.length && { conversation }),
      // A chat has its own history, and asking again is a wish for a new answer.
      isFresh: true,
      isWatched: false,
      onText: (piece) => emit({ piece }),
      onTextReset: () => emit({ isReset: true }),
      onActivity: addStep,
      onEvent: describeRuns((name, doing) => addStep(`${name} ${doing}`)),
      ...(takesQuestions && { onQuestion, mayApprove }),
      onProblem: (problem) => addStep(oneLine(reasonOf(problem), 300)),
      onLog(space) {
        turn = {
          ...turn,
          job: turn.job ?? id,
          space: space.id,
          isPrivate: turn.isPrivate || isPrivateJob(space.view()),
        };
        emit({ turn });
      },
    });
    const ended = { ...turn, job: result.id, space: result.space, isPrivate: isPrivateJob(result.view) };
    if (stop.signal.aborted) return toStopped(ended);
    const answer = describeAnswer(peer, result, await findQuoted(agent, turn, result));
    if (answer.text === '') throw new Error(`The agents gave no answer. ${answer.open.join(' ')}`);
    const reasons = !result.view.team?.bids.length && ended.isPrivate ? answer.open : undefined;
    const verdict = ended.isPrivate ? { outcome: answer.outcome, lacks: answer.lacks } : undefined;
    return { ...ended, state: 'done', draft: undefined, answer, reasons, verdict };
  }

  const ended = run()
    .catch(
      (error: unknown): KeptTurn =>
        stop.signal.aborted
          ? toStopped(turn)
          : { ...turn, state: 'failed', draft: undefined, ...describeFailure(peer, error) },
    )
    .then((last) => ({
      ...last,
      withdrawn: undefined,
      questions: undefined,
      durationMs: Date.now() - first.at,
    }));
  return { current: () => turn, events, stop, reply, ended };
}

function describeFailure(peer: MeshPeer, error: unknown) {
  return { error: explain(peer, error), errorCode: error instanceof AmpError ? error.code : undefined };
}

/** The advice in the error is for the command line. */
function explain(peer: MeshPeer, error: unknown): string {
  if (!(error instanceof AmpError)) return reasonOf(error);
  const hasTroubles = Array.isArray(error.facts.troubles) && error.facts.troubles.length > 0;
  if (!isErrorNamed(error, 'nobody-offered') || hasTroubles || error.facts.skills) {
    return error.what;
  }

  const cause = hasLlm(peer)
    ? 'The computer with your team’s AI model may be switched off.'
    : 'No AI model is shared in this mesh, so the chat can only quote passages that match a question.';
  return `${error.facts.isUnmatched === true ? `${notFound} ` : ''}Nobody can answer this now. ${cause}`;
}
