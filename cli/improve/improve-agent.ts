/** `ampmesh agent improve`: searches for better instructions, shows the evidence and the cost, and lets the user decide. */
import { rmSync } from 'node:fs';
import type { AgentFile } from '../../apps/llm/agent-file/agent-fields.ts';
import { readAgentFile, readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { readCases } from '../../apps/scores/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { describeDifference } from '../../protocol/formatting/scores.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import type { Feedback } from '../answer-cache/own-feedback.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { readEditable, replaceFile } from '../edit-file.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, command, json, note, print, progress } from '../terminal/screen.ts';
import { describeChange, replaceAgentFile, restartAdvice } from './agent-versions.ts';
import { collectFeedback } from './collect-feedback.ts';
import { findKnowledge, type MeteredLlm, openMeteredLlm, openTrialAgent } from './open-trial-agent.ts';
import { proposeInstructions } from './propose-instructions.ts';
import { countAnswersMax, type SearchResult, searchInstructions } from './search-instructions.ts';
import { splitCases } from './split-cases.ts';
import { withInstructions } from './with-instructions.ts';

interface ImproveFlags extends NodeChoice {
  readonly cases: string;
  readonly proposer?: string;
  readonly rounds: string;
  readonly feedback: boolean;
  readonly record?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

type Costs = Readonly<Record<'agent' | 'proposer', MeteredLlm['used']>>;

const roundsMax = 100;
/** Hundreds of trial answers must neither change data nor learn from each other, and there are no other agents. */
const unusedFields = ['tools', 'code', 'search', 'mesh', 'divide', 'memory', 'workspace', 'models'];

export async function improveAgent(path: string, flags: ImproveFlags): Promise<void> {
  const rounds = Number(flags.rounds);
  if (!Number.isInteger(rounds) || rounds < 1 || rounds > roundsMax) {
    throw new AmpError('AMP-1502', `--rounds must be a whole number from 1 to ${roundsMax}.`);
  }
  const file = readAgentFile(path, readSaved(path, 'The agent’s file'), note);
  const saved = readForEditing(path);
  const knowledge = findKnowledge(path, file);
  const proposerFile = flags.proposer === undefined ? file : readAgentFile(flags.proposer);
  const cases = await readCases(flags.cases, note);
  const split = splitCases(cases);
  const feedback = flags.feedback ? await collectFeedback(file.name, split, flags) : [];
  const sizes = {
    training: split.training.length,
    validation: split.validation.length,
    test: split.test.length,
  };
  const repeated = cases.length - sizes.training - sizes.validation - sizes.test;
  const plan = { cases: { ...sizes, repeated }, rounds, answersMax: countAnswersMax(split, rounds) };
  note(
    `Cases: ${sizes.training} for training, ${sizes.validation} for validation, ${sizes.test} for the test${repeated > 0 ? `, ${repeated} repeated and left out` : ''}.`,
    `Feedback: ${countOf(feedback.length, 'answer')} that you corrected or rated low.`,
    `This takes at most ${plan.answersMax} answers and ${countOf(rounds, 'proposal')}.`,
    ...describeUnused(file),
  );
  if (flags.dryRun === true) {
    return flags.json === true ? print(json({ ...plan, feedback })) : showFeedback(feedback);
  }

  const llm = await openMeteredLlm(path, file, flags.record);
  const proposer = await openMeteredLlm(flags.proposer ?? path, proposerFile, flags.record);
  const costs = { agent: llm.used, proposer: proposer.used };
  const agent = await openTrialAgent(file, knowledge, llm);
  const result = await searchInstructions({
    instructions: file.instructions ?? '',
    split,
    rounds,
    hasFeedback: feedback.length > 0,
    answer(instructions, evalCase) {
      progress(oneLine(evalCase.ask, 70));
      return agent.answer(instructions, evalCase).finally(() => progress(''));
    },
    propose: (instructions, attempts, round) =>
      proposeInstructions(proposer.modelFor(`proposer-${round}`), {
        can: file.can,
        instructions,
        attempts,
        feedback,
      }),
    onProgress: note,
  })
    .catch((error: unknown) => {
      note(...describeCosts(costs));
      throw error;
    })
    .finally(agent.stop);

  const { winner, failures } = result;
  const text = winner && withInstructions(path, saved.text, winner.instructions);
  const diff = text && describeChange(path, saved.text, text);
  const isReliable = winner?.verdict.isReliable === true;
  if (flags.json !== true) {
    print(...(diff ? [block(diff), ''] : []), ...describeResult(result), ...describeCosts(costs));
  }
  if (failures.length > 0) {
    note(
      `${failures.length} of the answers and proposals failed, which never counts as a gain. The first: ${failures[0]}`,
    );
    if (!isReliable) process.exitCode = exitCodes.failure;
  }
  const files = isReliable
    ? await offerChange(path, saved.text, saved.encode(text!), flags)
    : { isApplied: false };
  if (flags.json === true) {
    print(json({ ...plan, feedbackCount: feedback.length, isReliable, ...result, diff, costs, ...files }));
  }
}

/** Finds out before the first LLM call whether the result could be saved. */
function readForEditing(path: string) {
  let saved: ReturnType<typeof readEditable>;
  try {
    saved = readEditable(path);
  } catch (error) {
    throw new AmpError('AMP-1501', `${path} cannot be edited. Save it as UTF-8.`, { file: path }, error);
  }
  withInstructions(path, saved.text, 'Any text.');
  return saved;
}

/** The proposal is saved first, so that the user can also decide later. */
async function offerChange(path: string, before: string, content: Buffer, flags: ImproveFlags) {
  const proposal = `${path}.proposed`;
  replaceFile(proposal, content);
  const canAsk = process.stdin.isTTY && flags.json !== true;
  const isWanted = flags.yes === true || (canAsk && (await confirm(`Use these instructions in ${path}?`)));
  const isUntouched = readSaved(path, 'The agent’s file') === before;
  if (isWanted && isUntouched) {
    const previous = replaceAgentFile(path, content);
    rmSync(proposal);
    note(
      `Saved ${path}. ${restartAdvice} To go back:`,
      command('ampmesh', 'agent', 'restore', path, previous),
    );
    return { isApplied: true, previous };
  }
  if (isWanted) process.exitCode = exitCodes.failure;
  note(
    `${isUntouched ? `${path} is unchanged` : `${path} was edited during the run, and the proposal lacks those edits`}. To use the proposal:`,
    command('ampmesh', 'agent', 'restore', path, proposal),
  );
  return { isApplied: false, proposal };
}

function describeUnused(file: AgentFile): readonly string[] {
  const unused = Object.entries(file).flatMap(([field, value]) =>
    unusedFields.includes(field) && [value].flat().some(Boolean) ? field : [],
  );
  if (unused.length === 0) return [];
  return [
    `The agent runs with only its first model, instructions and documents. Not used: ${unused.join(', ')}.`,
  ];
}

function showFeedback(feedback: readonly Feedback[]): void {
  for (const { question, answer, rating, correction } of feedback) {
    print(
      `Question: ${question}`,
      block(answer, '  > '),
      correction === undefined ? `Rating: ${rating}` : `Correction: ${correction}`,
      '',
    );
  }
}

function describeResult({ winner, proposalCount }: SearchResult): readonly string[] {
  if (winner === undefined) {
    return [
      proposalCount === 0
        ? 'No reliable gain: no training case was answered wrongly, so nothing was proposed.'
        : `No reliable gain: ${countOf(proposalCount, 'proposal')} did not beat the current instructions on the validation cases.`,
    ];
  }
  const { cases, rightBefore, rightAfter, repaired, broken, gain, isReliable } = winner.verdict;
  return [
    `Right on ${cases} unseen test cases: ${rightBefore} before, ${rightAfter} after (${repaired} repaired, ${broken} broken).`,
    `Difference (95 % interval): ${describeDifference({ difference: gain })}.`,
    isReliable
      ? 'The gain is reliable.'
      : 'No reliable gain, so the file is unchanged. Too few test cases improved to rule out chance, so add cases.',
  ];
}

function describeCosts(costs: Costs): readonly string[] {
  return Object.entries(costs).map(
    ([role, { model, calls, tokens, cost }]) =>
      `Cost of the ${role} (${model}): ${countOf(calls, 'call')}, ${tokens} tokens, ${cost === undefined ? 'no `price` set' : `price ${cost.toFixed(4)}`}.`,
  );
}
