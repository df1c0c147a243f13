/** `ampmesh rate` and `ampmesh trial`: score answers. The scores influence how later teams are chosen. */

import type { Command } from 'commander';
import { rateAnswer, readAgentKey } from '../../client.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { nameRatedAgent } from '../../protocol/selection/describe-records.ts';
import type { SkillRecord } from '../../protocol/selection/index.ts';
import { openAnswerFiles } from '../answer-cache/answer-files.ts';
import { findAsked } from '../answer-cache/cached-ask.ts';
import { addFeedback } from '../answer-cache/own-feedback.ts';
import { type AgentFlags, asAgent } from '../connect/as-agent.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { callAsOperator } from '../connect/operator-calls.ts';
import type { TrialFlags } from '../eval/run-trial.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { splitLabels } from '../labels/split-labels.ts';
import { json, print } from '../terminal/screen.ts';

export function addRateCommands(program: Command): void {
  addNodeFlags(
    program
      .command('rate [score]')
      .summary('rate the last answer; ratings affect which agents are chosen later'),
  )
    .addHelpText(
      'before',
      `Examples:
  ampmesh rate good
  ampmesh rate bad                 also removes the answer from the cache
  ampmesh rate 0.7 --job <id>
  ampmesh rate bad --completion chatcmpl-abc    a reply of the model ampmesh:auto
  ampmesh rate --completion chatcmpl-abc --answer 42
  ampmesh rate --reset draft --agent writer     forget the ratings that agents gave to this skill
`,
    )
    .option(
      '--job <id>',
      'id of the job to rate (default: your last job). The id is in the file job.json, in the folder of the answer',
    )
    .option(
      '--completion <id>',
      'id of a completion that the model ampmesh:auto gave, to rate it instead of a job',
    )
    .option('--answer <text>', 'the right answer to that completion, instead of a score')
    .option(
      '--reset <name>',
      'make this node forget the ratings so far of a skill, or of the votes with this record. "ampmesh status" lists them',
    )
    .option('--agent <name>', 'with --reset: forget only the ratings of this agent')
    .action(rate);
  addNodeFlags(
    program
      .command('trial [first] [second]')
      .summary('score the agents on cases with known answers, or compare two of them'),
  )
    .addHelpText(
      'before',
      `Examples:
  ampmesh trial --cases cases.yaml --learn                  all agents that bid; the mesh records their scores
  ampmesh trial --cases ampmesh-out/labels.csv --learn      your corrections of ask --each --vote
  ampmesh trial writer-old writer-new --cases cases.yaml    which of two agents is better

cases.yaml is a list; a good answer contains the words in "expect" and none of the words in "avoid":
  - { ask: "Which region sells most?", attach: sales.csv, expect: North, avoid: [South, sorry] }
  - { ask: "What is 6 times 7?", answers: 42, subject: arithmetic }      "answers" must be in the final answer
`,
    )
    .requiredOption(
      '--cases <file>',
      'the questions and their right answers, as YAML, JSON Lines, or a table with the columns "text" and "label"',
    )
    .option(
      '--learn',
      'record the scores, so that later requests go to the better agents and votes get a confidence',
    )
    .option('--agent <name>', 'try only these agents. Give their names, separated by commas')
    .option(
      '--question <text>',
      'the request to put before the text of each case, as you would give it to "ampmesh ask --each"',
    )
    .option(
      '--options <labels>',
      'labels from which each agent must choose, separated by commas',
      splitLabels,
    )
    .action(async (first: string | undefined, second: string | undefined, flags: TrialFlags) => {
      const isBadPair =
        first !== undefined && (second === undefined || second === first || flags.agent !== undefined);
      if (isBadPair) {
        throw new AmpError(
          'AMP-1502',
          'Name two agents to compare, or none. For any other number, use --agent.',
        );
      }
      return (await import('../eval/run-trial.ts')).runTrial(second ? [first!, second] : [], flags);
    });
}

interface RateFlags extends AgentFlags {
  readonly job?: string;
  readonly completion?: string;
  readonly answer?: string;
  readonly reset?: string;
  readonly agent?: string;
}

function readScore(text: string): number {
  let score = Number(text.trim() || Number.NaN);
  if (text === 'good') score = 1;
  else if (text === 'bad') score = 0;

  if (score >= 0 && score <= 1) return score;
  throw new AmpError('AMP-1502', `The score must be good, bad or a number from 0 to 1, not "${text}".`);
}

async function rateCompletion(given: string | undefined, flags: RateFlags): Promise<void> {
  const feedback = {
    id: flags.completion,
    answer: flags.answer,
    score: given === undefined ? given : readScore(given),
  };
  const taken = await readView<{ scores: Record<string, number | null> }>(
    findNodes(flags, 'agent')[0]!,
    '/v1/feedback',
    {
      method: 'POST',
      body: JSON.stringify(feedback),
    },
  );
  const scores = Object.entries(taken.scores).map(
    ([model, score]) => `${printableLine(model)} ${score ?? 'unknown'}`,
  );
  print(flags.json === true ? json(taken) : `Recorded the scores: ${scores.join(', ')}.`);
}

async function resetRecords(given: string | undefined, flags: RateFlags): Promise<void> {
  const hasScoreArguments = (given ?? flags.job ?? flags.completion ?? flags.answer) !== undefined;
  if (flags.reset === undefined || hasScoreArguments) {
    throw new AmpError('AMP-1502', 'Give --reset a skill, optionally --agent, and no score.');
  }

  const wanted = { name: flags.reset, agent: flags.agent };
  const done = await callAsOperator<{ reset: readonly SkillRecord[] }>(
    flags,
    'POST /skill-records/reset',
    wanted,
  );
  if (flags.json === true) return print(json(done));

  const names = done.reset.map((record) => printableLine(nameRatedAgent(record))).join(', ');
  print(`This node has forgotten the ratings of ${names} in ${flags.reset}. Other nodes keep theirs.`);
}

async function rate(given: string | undefined, flags: RateFlags): Promise<void> {
  if ((flags.reset ?? flags.agent) !== undefined) return resetRecords(given, flags);
  const hasScore = given !== undefined;
  const hasAnswer = flags.answer !== undefined;
  const misplacedFlag = flags.completion === undefined ? flags.answer : flags.job;
  if (hasScore === hasAnswer || misplacedFlag !== undefined) {
    throw new AmpError(
      'AMP-1502',
      'Give a score: good, bad or a number from 0 to 1. With --completion, give either a score or --answer, and no --job.',
    );
  }
  if (flags.completion !== undefined) return rateCompletion(given, flags);
  const score = readScore(given!);
  const found = findAsked(flags.job);
  await asAgent(flags, found && (await readAgentKey(found.key)), async (agent) => {
    if (found?.mesh !== agent.mesh) {
      throw new AmpError(
        'AMP-2404',
        `You have no ${flags.job === undefined ? 'last job' : `job ${flags.job}`} in the mesh ${agent.mesh}.`,
      );
    }
    const { job, asked } = found;
    if (job.contributions.length === 0) {
      throw new AmpError('AMP-2404', `The job ${job.id} has no answer to rate.`);
    }
    await rateAnswer(agent, job, score, { ...asked, answers: openAnswerFiles() });
    addFeedback(job.id, { rating: score });
    if (flags.json === true) {
      print(json({ job: job.id, score }));
    } else {
      print(
        `Rated ${score}${score < 0.5 ? ', and removed from the cache' : ''}: the answer to "${asked.query.slice(0, 200)}"`,
        ...(score < 0.5 ? ['If the wrong agent answered, ask again with --agent NAME.'] : []),
      );
    }
  });
}
