/** Tasks, ballots and debates, for an agent with a model. */

import type { Agent } from '../../../client/connection/index.ts';
import type { Answer, Question } from '../../../client/decisions/index.ts';
import {
  abstainFor,
  readVoteBounds,
  readWorkScope,
  type Thought,
  think,
  whileWanted,
} from '../../../client/internal.ts';
import type { Work, WorkHandler } from '../../../client/patterns/index.ts';
import { wordSimilarity } from '../../../protocol/attention/index.ts';
import { type AccountAddress, toReplyAccount } from '../../../protocol/calls/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { errorTextOf, withRetries } from '../../jobs/job/index.ts';
import type { DebateAnswer, DebateTurn } from '../../patterns/index.ts';
import type { AgentLoop } from './agent-loop.ts';
import { ballotForm } from './answers.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';
import type { CallContext } from './call-context.ts';
import { toAttachedFiles } from './documents/attached-files.ts';
import { gatherTaskMaterial } from './documents/task-material.ts';
import { lineAfter, signalWords } from './job-prompt.ts';
import { digestJson } from './journal.ts';
import { sameMeaningMin } from './part-order.ts';
import type { Block } from './prompt.ts';
import { isSubtask } from './team/subtasks.ts';
import type { CallTool } from './tools/guard-tools.ts';
import { lendTools } from './tools/shared-tools.ts';

interface ModelWorkComponents {
  readonly agent: Agent;
  readonly agentLoop: AgentLoop;
  readonly callTool: CallTool;
}

/** The interval for streaming generated text to the requester. Each piece is a signed message. */
const streamMs = 1_000;
const inlineLengthMax = 2_000;
const apartMax = 16;

const wordsOf = (content: Work['content']) =>
  typeof content === 'string' ? content : JSON.stringify(content);

export function createModelWorker(
  { agent, agentLoop, callTool }: ModelWorkComponents,
  init: ModelAgentInit,
): WorkHandler {
  const { similarity = wordSimilarity, tools = [] } = init;
  const nearnessOf = (text: string) =>
    Math.max(
      ...[init.can, ...agent.capabilities.map((capability) => capability.text)].map((own) =>
        similarity(own, text.slice(0, 1_000)),
      ),
    );

  async function answer(work: Work, callContext: CallContext): Promise<string> {
    const sender = { did: work.from };
    const material = await gatherTaskMaterial(agent, work, wordsOf(work.content), init);
    const blocks: readonly Block[] = [
      ...splitRequest(work.content).map((piece) => ({ ...piece, sender })),
      ...(work.skills.length === 0
        ? []
        : [{ label: 'what you were chosen for', text: work.skills.join('\n'), sender }]),
      ...material,
      ...(work.revise === undefined
        ? []
        : [{ label: 'concern about your earlier result', text: wordsOf(work.revise), sender }]),
      'Do what the request asks, and answer with the result alone, in its language. Make up no facts and no figures.',
      `If you cannot do it at all, answer only with one line: ${signalWords.cannot} and why.`,
    ];
    const origin = material.find((block) => typeof block !== 'string')?.label;
    const step = digestJson([
      work.content,
      work.skills,
      work.revise,
      work.attachments,
      ...(init.documents ? [init.documents.version()] : []),
    ]);
    const attached = toAttachedFiles(work.attachments, (file) => agent.blobs.get(file, work.from), init);
    const text = await withRetries(callContext.signal, () =>
      agentLoop.write({ step, blocks, onText: streamTo(work) }, { ...callContext, origin, attached }),
    );
    const why = lineAfter(signalWords.cannot, text);
    if (why !== undefined) throw new Error(`says that it cannot do it: ${why}`);
    agentLoop.remember(text, { ...callContext, origin });
    return text;
  }

  return {
    // A subtask of a private job must not reach the agent's disk.
    ignores: isSubtask,
    consider({ content, skills }) {
      if (init.isPaused?.()) return { refuse: 'paused' };
      const nearness = Math.max(...(skills.length === 0 ? [wordsOf(content)] : skills).map(nearnessOf));
      if (nearness < sameMeaningMin) return { refuse: 'nothing that I announced' };
      return {
        skills: skills.filter((skill) => nearnessOf(skill) >= sameMeaningMin),
        confidence: Math.min(1, 0.5 + nearness / 2),
      };
    },
    async work(work) {
      const callContext = callContextFor(work, init.onNote);
      const account = readWorkScope()?.terms?.account;
      init.onNote?.(`works on a task: ${oneLine(callContext.request, 60)}`);
      try {
        return (
          (await lendTools(work.content, callContext, { tools, callTool })) ??
          (await thinkFor(agent, account, callContext, (own) => answer(work, own)))
        );
      } catch (error) {
        if (!work.signal.aborted) init.onProblem?.(`failed at a task: ${errorTextOf(error)}`);
        throw error;
      }
    },
  };
}

/**
 * Splits a request into separate blocks for the task and each long input. A small context window then truncates the
 * inputs, never the task.
 */
function splitRequest(content: Work['content']): readonly { label: string; text: string }[] {
  const label = 'the request';
  if (
    typeof content === 'string' ||
    typeof content.task !== 'string' ||
    typeof content.given !== 'object' ||
    Array.isArray(content.given)
  ) {
    return [{ label, text: wordsOf(content) }];
  }
  const { task, given, ...rest } = content;
  const all = Object.entries(given ?? {});
  const long = all.filter(([, value]) => wordsOf(value).length > inlineLengthMax).slice(0, apartMax);
  const short = Object.fromEntries(all.filter((entry) => !long.includes(entry)));
  return [
    { label, text: wordsOf({ task, ...rest, given: short }) },
    ...long.map(([name, value]) => ({ label: `given: ${oneLine(name, 40)}`, text: wordsOf(value) })),
  ];
}

function callContextFor(work: Work, onNote: ModelAgentInit['onNote']): CallContext {
  let told = '';
  return {
    id: work.id,
    asker: work.from,
    request: wordsOf(work.content),
    space: work.space?.id,
    trace: work.mail?.award.trace,
    signal: work.signal,
    isBilledAtEnd: true,
    resume: work.resume,
    left: () => ({ tokens: work.left().tokens, cost: work.left().moneyMicros / 1e6 }),
    onDoing(doing) {
      if (doing === told) return;
      told = doing;
      onNote?.(doing);
      work.partial({ doing });
    },
  };
}

/** Reports the work's LLM calls to the requester's account, if the requester has an account. */
function thinkFor<Value>(
  agent: Agent,
  account: AccountAddress | undefined,
  callContext: CallContext,
  run: (callContext: CallContext) => Promise<Value>,
): Promise<Value> {
  if (account === undefined) return run(callContext);

  return think(agent, { account, signal: callContext.signal }, (thought) => {
    thought.announce();
    // The account learns of each call at once, because `left` is a view of it.
    const spend: Thought['spend'] = (used, gaps) => {
      thought.spend(used, gaps);
      thought.announce();
    };
    return run({ ...callContext, thought: { ...thought, spend } });
  });
}

function streamTo(work: Work): (piece: string) => void {
  let text = '';
  let sent = { length: 0, atMs: Date.now() };
  return (piece) => {
    text += piece;
    work.keep(text);
    if (Date.now() - sent.atMs < streamMs) return;
    work.partial(text.slice(sent.length).toWellFormed());
    sent = { length: text.length, atMs: Date.now() };
  };
}

/** A failure is an abstention with its reason. @throws if the vote has ended */
export function voteByModel(
  { agent, agentLoop }: Omit<ModelWorkComponents, 'callTool'>,
  asked: Question,
  stopped: AbortSignal,
  onProblem: ModelAgentInit['onProblem'],
): Promise<Answer> {
  const { decision: id, from: asker, question: request, space, trace, payer } = asked;
  const bounds = readVoteBounds(asked);

  return whileWanted(agent, { ...bounds, signal: stopped }, async (signal) => {
    const callContext = { id, asker, request, space, trace, payer, signal };
    try {
      return await thinkFor(agent, toReplyAccount(bounds.account), callContext, (own) =>
        fillBallot(agentLoop, asked, own),
      );
    } catch (error) {
      signal.throwIfAborted();
      onProblem?.(`abstains: ${errorTextOf(error)}`);
      return abstainFor(error);
    }
  });
}

async function fillBallot(agentLoop: AgentLoop, asked: Question, callContext: CallContext): Promise<Answer> {
  const { from, question, options, rule } = asked;
  let several: string | undefined;
  if (rule === 'ranked') several = 'Name all options, the best first.';
  else if (rule === 'approval') several = 'Name each option that you approve of.';

  const blocks = [
    { label: 'the question', text: question, sender: { did: from } },
    { label: 'its options', text: options.join('\n'), sender: { did: from } },
    `Vote, by what you can do and know. ${several ?? 'Name one option.'} Name none to abstain.`,
  ];
  const { choice, opinion } = await withRetries(callContext.signal, () =>
    agentLoop.fill(ballotForm(options), { step: digestJson([question, options]), blocks }, callContext),
  );
  return { choice: several === undefined ? choice.slice(0, 1) : choice, opinion };
}

export async function argueByModel(
  agentLoop: AgentLoop,
  turn: DebateTurn,
  signal: AbortSignal,
): Promise<DebateAnswer> {
  const { debate, from, question, phase, round, facts } = turn;
  const isOpen = phase === 'propose' || facts !== undefined;
  const options = isOpen ? turn.options : [...new Set(turn.arguments.map((argument) => argument.option))];
  const blocks = [
    { label: 'the question', text: question, sender: { did: from } },
    { label: 'its options', text: options.join('\n'), sender: { did: from } },
    ...(facts ?? []).map(({ by, text }) => ({
      label: `fact of ${oneLine(by, 64)}`,
      text,
      sender: { did: from },
    })),
    ...turn.arguments.map((argument) => ({
      label: `argument (${argument.phase}) about ${argument.option}`,
      text: argument.text,
      sender: { did: argument.author },
    })),
    `This is a debate. Name the one option that you ${phase === 'critique' ? 'object to most' : 'stand behind'}, and say why.`,
  ];
  const callContext = { id: digestJson(debate), asker: from, request: question, signal };
  const {
    choice: [option],
    opinion: text,
  } = await agentLoop.fill(
    ballotForm(options),
    { step: digestJson([phase, round, options]), blocks },
    callContext,
  );
  return option === undefined ? undefined : { option, text };
}
