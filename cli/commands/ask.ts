/** `ampmesh ask`: sends a request to the mesh and prints the answer. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { type Command, Option } from 'commander';
import { findBaseCommit } from '../../apps/build/git/index.ts';
import { isPassagesOnly } from '../../apps/jobs/answer/index.ts';
import { checkTeamOptions } from '../../apps/jobs/job/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { parseVote } from '../../protocol/job/ask-options.ts';
import { type ItemKind, itemKinds } from '../../protocol/job/messages.ts';
import { readWindow } from '../../protocol/sources/index.ts';
import { answersKeptMs } from '../answer-cache/answer-files.ts';
import { describeRemembered } from '../answer-cache/cached-ask.ts';
import { chooseWording } from '../answer-cache/own-wordings.ts';
import { adviseProvider } from '../ask/advise-provider.ts';
import { listBudgetGaps, parseBudget } from '../ask/budget.ts';
import { continueFrom } from '../ask/earlier-job.ts';
import { findPerson } from '../ask/find-person.ts';
import { needsFlag, parseNeeds } from '../ask/needs.ts';
import { exitCodeOfJob, isRemembered, printOutcome } from '../ask/print-outcome.ts';
import { runAsk } from '../ask/run-ask.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { createEncodingOption, readEncodingFlag } from '../flags/encoding-flag.ts';
import { groupFlags } from '../flags/group-flags.ts';
import { onFlag } from '../flags/on-flag.ts';
import { readSpanMs } from '../jobs/as-person.ts';
import { splitLabels } from '../labels/split-labels.ts';
import { exitCodes, reportError } from '../terminal/exit.ts';
import { note } from '../terminal/screen.ts';

interface AskFlags {
  readonly attach?: readonly string[];
  readonly out: string;
  readonly node?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly timeout?: string;
  readonly needs?: string;
  readonly detach?: boolean;
  readonly priority?: string;
  readonly review?: boolean;
  readonly budget?: string;
  readonly agent?: string;
  readonly folders?: string;
  readonly with?: readonly string[];
  readonly on?: string;
  readonly release?: boolean;
  readonly since?: string;
  readonly until?: string;
  readonly maxAge?: string;
  readonly sameAs?: string;
  readonly fresh?: boolean;
  readonly asMe?: boolean;
  readonly share?: boolean;
  readonly continue?: boolean;
  readonly vote?: string;
  readonly options?: readonly string[];
  readonly byzantine?: boolean;
  readonly each?: ItemKind;
  readonly columns?: readonly string[];
  readonly encoding?: string;
  readonly answer?: readonly string[];
  readonly json?: boolean;
}

export function addAskCommand(program: Command): void {
  const command = program
    .command('ask [intent]')
    .summary('ask the agents of the mesh and print their answer')
    .showHelpAfterError(
      '(attach your file with --attach FILE; choose a time with --since 30m; add --help for examples)',
    )
    .addHelpText(
      'before',
      `Examples:
  ampmesh ask "what stands out in this data?" --attach sales.csv
  ampmesh ask "summarise these notes" --attach a.txt b.txt --out notes
  ampmesh ask "why does checkout fail?" --since 30m
  ampmesh ask "find a flight to New York on 3 May, and book a hotel there"
  ampmesh ask "make it shorter" --continue
  ampmesh ask "is 1,001 a prime?" --vote auto
  ampmesh ask "what kind of ticket?" --attach tickets.txt --each line --options bug,feature
  ampmesh ask "build a booking app" --detach
  ampmesh ask - --attach t.csv < question.txt
  ampmesh ask "profile this table" --attach t.csv --json | jq -r .answer

The answer goes to stdout. The --out folder gets answer.md, with the sources and the team, and any files.
Exit codes: 0 complete; 1 something is missing or could not be read, or an agent that might have helped failed; 4 timed out; 6 the answer is a question to you: reply with --continue; 130 stopped with Ctrl-C. A partial answer is still printed.
`,
    )
    .option('--attach <file...>', 'files to attach to the request')
    .option('--out <folder>', 'folder for the answer and its files', 'ampmesh-out')
    .option(
      '--node <name|url>',
      'names or URLs of the nodes to connect to, separated by commas (env: AMPMESH_NODE)',
    )
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option(
      '--timeout <time>',
      'stop after this time and return the partial answer (default: 1h, or 1d with --detach, or 20d for a vote on each item)',
    )
    .option('--detach', 'run the job in the background on the mesh and print its id (see ampmesh jobs)')
    .option(
      '--priority <number>',
      'priority of a job that you start with --detach. Jobs with a higher number start first',
    )
    .option(
      '--agent <name>',
      'ask only these agents. Give their names, separated by commas. "ampmesh agents" lists the names',
    )
    .option('--folders <names>', 'use only these shared folders. Give their names, separated by commas')
    .option(
      '--release',
      'in a private conversation: your own questions hold nothing private, so every source may get them',
    )
    .option(
      '--with <names>',
      'keep the question from other people: only these people and groups, you and the team’s servers get it',
      splitLabels,
    )
    .option(
      '--since <time>',
      'start of the time window for logs and other records, such as 30m, 08:02 or 2026-03-09T08:02Z. The sources also report what changed in it',
    )
    .option('--until <time>', 'end of that window (default: now)')
    .option(...onFlag)
    .option(...needsFlag)
    .option(
      '--review',
      'let a second agent review each part of the answer. The reviewer has the same skill as the author of that part',
    )
    .option('--continue', 'ask a follow-up question about the last answer that was saved in the --out folder')
    .option(
      '--vote <count>',
      'number of LLM agents that answer independently. A vote then chooses one of their answers. With "auto", agents are weighted by their record, and asked only while they could change the answer',
    )
    .option(
      '--options <labels>',
      'labels from which each voter must choose, separated by commas. Implies --vote auto',
      splitLabels,
    )
    .option(
      '--byzantine',
      'count the votes by Byzantine fault tolerant (BFT) consensus. Each voting agent must be on a different node',
    )
    .addOption(
      new Option(
        '--each <item>',
        'run the request once for each attached file, or for each section or line of those files',
      ).choices(itemKinds),
    )
    .option(
      '--columns <names>',
      'in a vote on each row of a table, the only columns that the LLMs read, separated by commas',
      splitLabels,
    )
    .addOption(createEncodingOption())
    .option('--budget <limits>', 'one or more limits on LLM use, such as tokens=200000,cost=0.50,calls=40')
    .option(
      '--answer <text...>',
      'answer the questions and approvals of skills in turn (default: ask in the terminal)',
    )
    .option('--fresh', 'ignore cached answers')
    .option(
      '--max-age <time>',
      'maximum age of a cached answer that may be reused, such as 2h. The cache never returns an answer from before today (env: AMPMESH_MAX_AGE)',
    )
    .option(
      '--same-as <question>',
      'text of an earlier question with the same meaning. From now on, your new question gets the cached answer to that earlier question',
    )
    .option(
      '--as-me',
      'also use documents that are shared privately with you. The command identifies you by the id that "ampmesh whoami" prints',
    )
    .option('--share', 'publish the question and the answer in the mesh-wide knowledge graph (the commons)')
    .option('--json', 'print the result as JSON, and do not print the timeline of events')
    .action(runCommand);
  groupFlags(command, {
    'What to read': 'since until on folders attach continue',
    'Who answers': 'agent needs review vote options byzantine each columns encoding',
    Privacy: 'with as-me release',
    'Earlier answers': 'fresh max-age same-as share',
    'Limits and output': 'budget timeout answer detach priority out json',
  });
}

async function runCommand(said: string | undefined, flags: AskFlags): Promise<void> {
  const vote = flags.vote === undefined ? flags.options && 'auto' : parseVote(flags.vote);
  const isLabelling = vote !== undefined && flags.each !== undefined && flags.continue !== true;
  const itemFlag = (['columns', 'encoding'] as const).find((name) => flags[name] !== undefined);
  if (itemFlag !== undefined && (!isLabelling || flags.detach === true)) {
    throw new AmpError(
      'AMP-1502',
      `--${itemFlag} needs --each line and --vote or --options, and cannot be used with --detach.`,
    );
  }
  if (flags.with !== undefined && (isLabelling || flags.detach === true)) {
    throw new AmpError('AMP-1502', '--with cannot be used with --detach, or with a vote on each item.');
  }
  let usualTimeout = '1h';
  if (flags.detach === true) usualTimeout = '1d';
  else if (isLabelling) usualTimeout = '20d';

  const seconds = readSpanMs('--timeout', flags.timeout ?? usualTimeout)! / 1_000;
  const isPositive = seconds > 0;
  if (!isPositive) {
    throw new AmpError('AMP-1502', `--timeout must be a time like 120s or 5m, not "${flags.timeout}".`);
  }
  const { intent: typed, attach: given } = await readIntent(said, flags.attach ?? []);
  const earlier = flags.continue === true ? continueFrom(flags.out) : undefined;
  const attach = [
    ...new Set([...(earlier?.attached ?? []), ...given.map((path) => (earlier ? resolve(path) : path))]),
  ];
  // Another node may run the job later, and in another time zone.
  const { since, until } = readWindow(flags, Date.now());
  const team = {
    ...(since !== undefined && { since: new Date(since).toISOString() }),
    ...(until !== undefined && { until: new Date(until).toISOString() }),
    ...(flags.on !== undefined && { on: flags.on }),
    ...(flags.with && { audience: flags.with }),
    ...(flags.release && { isReleased: true }),
    conversation: earlier?.conversation,
    vote,
    options: flags.options,
    isByzantine: flags.byzantine,
    each: flags.each,
    baseCommit: await findBaseCommit('.'),
  };
  checkTeamOptions(team, attach.length);
  const sameAs = chooseWording(typed, flags);
  const intent = sameAs ?? typed;
  const budget = flags.budget === undefined ? {} : { budget: parseBudget(flags.budget) };
  const needs = parseNeeds(flags.needs);
  const ageMsMax = readMaxAge(flags.maxAge ?? (process.env.AMPMESH_MAX_AGE || undefined));
  const agents = flags.agent?.split(',').map((name) => name.trim());
  const hasConstraints = (needs ?? agents ?? earlier ?? team.vote ?? team.each) !== undefined;
  const recall = {
    ageMsMax,
    isFresh: flags.fresh === true || hasConstraints,
    isShared: flags.share === true,
  };
  const isJson = flags.json === true;
  if (flags.detach === true) {
    if (flags.share === true) {
      throw new AmpError('AMP-1502', '--share cannot be used with --detach, because it needs the answer.');
    }
    if (flags.asMe === true) {
      throw new AmpError(
        'AMP-1502',
        '--as-me cannot be used with --detach, because a detached job runs under the node’s identity.',
      );
    }
    if (flags.answer !== undefined) throw new AmpError('AMP-1502', '--answer cannot be used with --detach.');
    if (flags.folders !== undefined) {
      throw new AmpError('AMP-1502', '--folders cannot be used with --detach.');
    }
    const order = {
      query: intent,
      needs,
      deadlineMs: seconds * 1_000,
      review: flags.review === true,
      ...team,
      ...budget,
    };
    return (await import('../jobs/detach.ts')).detachJob(order, [...attach, ...(earlier?.made ?? [])], {
      ...flags,
      recall,
      agents,
    });
  }
  const stop = new AbortController();
  const interrupt = (): void => {
    note('Stopping and delivering the partial result. Press Ctrl-C again to exit at once.');
    stop.abort();
  };
  process.once('SIGINT', interrupt);
  try {
    const init = {
      intent,
      attach,
      needs,
      folders: flags.folders?.split(',').map((name) => name.trim()),
      out: flags.out,
      deadlineMs: seconds * 1_000,
      nodes: findNodes(flags, 'agent'),
      write: isJson ? undefined : note,
      isColoured: process.stderr.isTTY === true && process.env.NO_COLOR === undefined,
      columns: process.stderr.columns,
      signal: stop.signal,
      recall,
      agents,
      team,
      key: flags.asMe === true ? await openPersonKey() : undefined,
      made: earlier?.made ?? [],
      review: flags.review === true,
      ...budget,
    };
    if (isLabelling) {
      if (flags.share === true) note('The labels are not shared: --share does not apply to --each.');
      const { runLabels } = await import('../labels/run-labels.ts');
      process.exitCode = await runLabels({
        ...init,
        itemColumns: flags.columns,
        itemEncoding: await readEncodingFlag(flags.encoding),
        isFresh: flags.fresh === true,
      });
      return;
    }
    const outcome = await runAsk({ ...init, person: await findPerson(flags) });
    printOutcome(outcome, intent, isJson);
    if (flags.share === true && !isJson && !isRemembered(outcome.result)) {
      note(...describeRemembered(outcome.result));
    }
    const lacksLlm = isPassagesOnly(outcome.answer) || outcome.answer.parts.length === 0;
    if (lacksLlm && !isJson) await adviseProvider(flags);
    for (const gap of listBudgetGaps(outcome.result.spent, budget.budget)) note(gap);
    process.exitCode = stop.signal.aborted ? exitCodes.interrupted : exitCodeOfJob(outcome);
  } catch (error) {
    if (isErrorNamed(error, 'nobody-offered') && !isJson) await adviseProvider(flags);
    if (!stop.signal.aborted) throw attach.length === 0 ? adviseFile(error) : error;
    reportError(error, isJson);
    process.exitCode = exitCodes.interrupted;
  } finally {
    process.off('SIGINT', interrupt);
  }
}

function readMaxAge(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const name = '--max-age (env: AMPMESH_MAX_AGE)';
  if (/^[\d.]+$/.test(text)) throw new AmpError('AMP-1502', `${name} needs a unit: ${text}h or ${text}d.`);
  const ms = readSpanMs(name, text)!;
  if (ms > answersKeptMs) {
    throw new AmpError(
      'AMP-1502',
      `${name} can be at most 30d. Answers from earlier days are never reused, whatever the value.`,
    );
  }
  return ms;
}

/** Suggests attaching a file when no agent offers, because file-based agents offer only if one is attached. */
function adviseFile(error: unknown): unknown {
  if (!isErrorNamed(error, 'nobody-offered') || error.facts.isAlone === true) return error;
  if (error.facts.isUncovered === true || error.facts.skills !== undefined) return error;
  // If agents reported failures, the error already names the cause.
  if (Array.isArray(error.facts.troubles) && error.facts.troubles.length > 0) return error;
  const what = `${error.what} To ask a specific agent, use --agent NAME. If you ask about a file, attach your file with --attach FILE.`;
  return new AmpError(error.code, what, error.facts, error);
}

/**
 * Reads the request text. In `--attach a b "what is it?"` the parser takes it for a file, so the one value that is not
 * a file is used.
 */
async function readIntent(
  said: string | undefined,
  attach: readonly string[],
): Promise<{ readonly intent: string; readonly attach: readonly string[] }> {
  const taken = said === undefined ? attach.findLast((path) => !existsSync(path)) : undefined;
  const givenText = said === '-' ? await readText(process.stdin) : (said ?? taken ?? '');
  const intent = givenText.trim();
  if (intent === '') {
    throw new AmpError(
      'AMP-1502',
      'Give a request: ampmesh ask "what stands out in this data?" --attach FILE',
    );
  }
  return { intent, attach: taken === undefined ? attach : attach.toSpliced(attach.lastIndexOf(taken), 1) };
}
