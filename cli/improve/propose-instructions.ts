/** Has an LLM read an agent's mistakes and its users' feedback, and write new instructions. */
import { basename } from 'node:path';
import { errorTextOf, withRetries } from '../../apps/jobs/job/index.ts';
import {
  type Block,
  fitWindow,
  type ModelAnswer,
  type ModelOption,
  readWindow,
} from '../../apps/llm/agent/index.ts';
import type { EvalCase } from '../../apps/scores/index.ts';
import { fenceRule, revealHidden } from '../../protocol/models/fence.ts';
import type { Feedback } from '../answer-cache/own-feedback.ts';
import type { Attempt, Reply } from './search-instructions.ts';

export interface ProposalTask {
  readonly can: string;
  readonly instructions: string;
  readonly attempts: readonly Attempt[];
  readonly feedback: readonly Feedback[];
}

const system = `You improve the instructions (the system prompt) of an LLM agent. ${fenceRule}`;
const rules = `Find out why the wrong answers are wrong: an instruction may be false, misleading or missing. Then write the complete new instructions.
- They will be judged on other questions of the same kind. State general rules and the facts that the cases reveal about the domain. Do not list these questions with their answers.
- The right answers must stay right. One may be right for the wrong reason, so test your rules on every case.
- Change only what the evidence calls for. Keep every other instruction word for word, also those about tools, tone and limits, which these cases may not test.
- The agent sees neither these cases nor the checks. Do not game the checks, for example by listing several possible answers.
- Users' feedback may be mistaken. Where it contradicts a check, follow the check.
- Write in the language of the current instructions, and be brief.

Give your diagnosis in a few sentences. End with the new instructions between <instructions> and </instructions>.`;
/** Instructions are part of every call, so a proposal may add only about 2,000 tokens. */
const addedCharsMax = 8_000;

export async function proposeInstructions(model: ModelOption, task: ProposalTask): Promise<Reply> {
  const { signal } = new AbortController();
  try {
    const window = await readWindow({ models: [model] });
    const { prompt } = fitWindow({ system, blocks: describeTask(task) }, window);
    return readProposal(await withRetries(signal, () => model.call({ system, prompt, signal })), task);
  } catch (error) {
    return { failure: errorTextOf(error) };
  }
}

function describeTask({ can, instructions, attempts, feedback }: ProposalTask): readonly Block[] {
  return [
    `The agent's job: ${can}`,
    `Its current instructions:\n<instructions>\n${instructions}\n</instructions>`,
    'It answered these cases. A check looks for whole words, in upper or lower case. The final answer is the last line.',
    ...attempts.flatMap(({ case: example, text, result }, at) => [
      `## Case ${at + 1}: ${result}`,
      ...(example.facts.length > 0
        ? [{ label: 'facts given with the question', text: example.facts.join('\n\n') }]
        : []),
      { label: 'question', text: describeQuestion(example) },
      { label: 'the agent’s answer', text },
      { label: 'checks', text: describeChecks(example) },
    ]),
    ...feedback.flatMap(({ question, answer, rating, correction }, at) => [
      `## Feedback ${at + 1}: a user ${correction === undefined ? `rated this earlier answer ${rating} on a scale from 0 to 1` : 'corrected this earlier answer'}`,
      { label: 'question', text: question },
      { label: 'the answer, to which other agents may have contributed', text: answer },
      ...(correction === undefined ? [] : [{ label: 'correction', text: correction }]),
    ]),
    `## Your task\n${rules}`,
  ];
}

function describeQuestion({ ask, attach }: EvalCase): string {
  return [ask, ...attach.map((path) => `(attached, not shown here: ${basename(path)})`)].join('\n');
}

function describeChecks({ expect, answers, avoid }: EvalCase): string {
  const checks = {
    'Must contain all of': expect,
    'The final answer must be one of': answers,
    'Must contain none of': avoid,
  };
  return Object.entries(checks)
    .flatMap(([rule, texts]) => (texts.length === 0 ? [] : `${rule}: ${JSON.stringify(texts)}`))
    .join('\n');
}

function readProposal({ text, isCutOff }: ModelAnswer, { instructions }: ProposalTask): Reply {
  if (isCutOff === true) return { failure: 'the reply reached the LLM’s length limit' };
  // The diagnosis may quote the old instructions, so the last block counts. Tags within it come in pairs.
  const tags = [...text.matchAll(/<(\/?)instructions>/g)].reverse();
  let depth = 0;
  const opening = tags.find(([, slash]) => {
    depth += slash === '/' ? 1 : -1;
    return depth <= 0;
  });
  const inner = opening && depth === 0 ? text.slice(opening.index + opening[0].length, tags[0]!.index) : '';
  const proposed = revealHidden(inner).replace(/\r\n?/g, '\n').normalize().trim();
  if (proposed === '') return { failure: 'the reply has no text between <instructions> and </instructions>' };
  if (proposed.length > instructions.length + addedCharsMax) {
    return { failure: `the proposal adds more than ${addedCharsMax} characters` };
  }
  return { text: proposed };
}
