/** `ampmesh decisions ask`: find a group by semantic search and let it decide, with as much care as the matter deserves. */

import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { listBallots } from '../../client/decisions/index.ts';
import {
  type Agent,
  connectAgent,
  connectSpace,
  decideTier,
  type TierOutcome,
  type TierReport,
} from '../../client.ts';
import type { Did } from '../../protocol/brand.ts';
import { tiers } from '../../protocol/decisions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { readSpanMs } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';

interface AskFlags extends NodeChoice {
  readonly option: readonly string[];
  readonly who: string;
  readonly count: string;
  /** True if the user set `--count`. Voters that were not found then count as asked. */
  readonly isCountGiven: boolean;
  readonly quorum?: string;
  readonly tier: string;
  readonly ballotSeconds: string;
  readonly phaseSeconds: string;
  readonly certificate?: string;
  readonly byzantine?: boolean;
}

export function addDecideAskCommand(decisions: Command): void {
  decisions
    .command('ask <question>')
    .summary(
      'let agents vote on a question. With --tier, you can add a debate and a final decision by a person',
    )
    .addHelpText(
      'before',
      `Examples:
  ampmesh decisions ask "Which cache?" --option redis --option none --who "operates services"
  ampmesh decisions ask "Drop the table?" --option yes --option no --who "looks after databases" --tier strategic
    … then, in another terminal: ampmesh approvals
`,
    )
    .requiredOption('--option <text...>', 'a possible answer to the question. Give at least two answers')
    .requiredOption(
      '--who <text>',
      'the capability that voters should have, such as "releases software". A semantic search finds agents with this capability',
    )
    .option('--count <number>', 'number of voters', '5')
    .option(
      '--quorum <number>',
      'minimum number of invited voters that must take part (default: more than half)',
    )
    .option(
      '--tier <tier>',
      'the decision procedure. With "operational", the agents hold one majority vote. With "tactical", an option needs two thirds of the votes. If no option wins, the agents debate and vote again. If that vote also fails, a person decides. With "strategic", the agents debate and then a person decides',
      'operational',
    )
    .option(
      '--byzantine',
      'count the votes by BFT consensus. The option with the most votes wins. Each voting agent must be on a different node. This flag works only with --tier operational',
    )
    .option('--ballot-seconds <seconds>', 'time limit for each round of voting', '10')
    .option('--phase-seconds <seconds>', 'time for each phase of a debate', '30')
    .option(
      '--certificate <file>',
      "write the vote's certificate (its signed result) to this file. If there were several rounds of voting, the certificate covers the last round",
    )
    .option('--node <name|url>', 'name or URL of the node to connect to (env: AMPMESH_NODE)')
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option('--json', 'print the result as one line of JSON')
    .action((question: string, _flags: unknown, command: Command) =>
      runCommand(question, {
        ...(command.optsWithGlobals() as AskFlags),
        isCountGiven: command.getOptionValueSource('count') === 'cli',
      }),
    );
}

async function runCommand(question: string, flags: AskFlags): Promise<void> {
  const tier = tiers.find((tier) => tier === flags.tier);
  if (tier === undefined) throw new AmpError('AMP-1502', `--tier must be one of ${tiers.join(', ')}.`);
  if (flags.byzantine === true && tier !== 'operational') {
    throw new AmpError(
      'AMP-1502',
      '--byzantine supports only a single round of voting, so it needs --tier operational.',
    );
  }
  const ballotSeconds = readSpanMs('--ballot-seconds', flags.ballotSeconds)! / 1_000;
  const phaseSeconds = readSpanMs('--phase-seconds', flags.phaseSeconds)! / 1_000;
  const arePositive = ballotSeconds > 0 && phaseSeconds > 0;
  if (!arePositive) {
    throw new AmpError('AMP-1502', '--ballot-seconds and --phase-seconds must be above zero.');
  }
  const count = readCount('--count', flags.count);
  const stated = flags.quorum === undefined ? undefined : readCount('--quorum', flags.quorum);
  const say = (line: string): void => void (flags.json === true || note(line));
  // Connect as a hosted agent: a requester that does not vote lets its node sign for it.
  const agent = await connectAgent({
    nodes: findNodes(flags, 'agent').map((node) => ({ url: node.agentUrl, token: node.token })),
    name: `decider-${process.pid}-${Date.now().toString(36)}`,
    reconnectMs: 15_000,
  });
  try {
    const voters = await findVoters(agent, flags.who, count);
    const { space, accepted, refused } = await connectSpace(agent, voters, { goal: question });
    const named = await agent.listAgents(voters);
    const nameOf = (did: Did) =>
      oneLine(named.find((attachedAgent) => attachedAgent.did === did)?.name ?? did, 64);
    const absences = [...refused].map(([did, reason]) => {
      return `${nameOf(did)} does not vote: ${reason === 'no-answer' ? 'it did not answer the invitation' : oneLine(reason, 200)}.`;
    });
    if (accepted.length === 0) {
      throw new AmpError(
        'AMP-1857',
        `Agents were found, but none of them joined the vote. ${absences.join(' ')}`,
        {
          asked: voters.length,
        },
      );
    }
    for (const line of absences) say(line);
    // An agent that states that it does not vote is not part of the electorate. A silent one is.
    const eligible =
      accepted.length + [...refused.values()].filter((reason) => reason === 'no-answer').length;
    const wanted = flags.isCountGiven ? Math.max(count, voters.length) : eligible;
    const quorum = stated ?? Math.floor(wanted / 2) + 1;
    say(`${accepted.length} of ${wanted} joined; the quorum is ${quorum}.`);
    if (accepted.length < quorum) {
      await space.dissolve('undecided');
      return report(
        { outcome: 'undecided', by: 'ballot', reason: 'too-few-joined', steps: [] },
        accepted.length,
      );
    }
    const result = await decideTier(agent, space.id, {
      tier,
      question,
      options: flags.option,
      voters: accepted,
      isByzantine: flags.byzantine,
      ballotMs: ballotSeconds * 1_000,
      phaseMs: phaseSeconds * 1_000,
      onStep(step) {
        if (step.kind === 'debate') {
          for (const { by, text } of step.end.facts ?? []) {
            say(`${oneLine(by, 64)} knows: ${oneLine(text, 200)}`);
          }
          for (const { text, reason } of step.end.unfollowed ?? []) say(`Not done: ${text} (${reason})`);
        }
        say(describeStep(step));
        if (step.kind !== 'ballot') return;
        const ballots = listBallots(step.outcome.certificate);
        for (const did of accepted) {
          const ballot = ballots.find(({ voter }) => voter === did);
          say(
            `  ${nameOf(did)}: ${ballot === undefined ? 'no valid ballot' : (ballot.choice ?? 'abstained')}`,
          );
        }
      },
    });
    await space.dissolve(result.outcome);
    if (flags.certificate !== undefined) keepCertificate(result.steps, flags.certificate);
    report(result, accepted.length);
  } finally {
    agent.close();
  }

  function report({ outcome, by, reason, steps }: TierOutcome, voterCount: number): void {
    const shown = { outcome, by, reason, tier, voters: voterCount, steps: steps.map((step) => step.kind) };
    const why = outcome === 'undecided' && reason !== undefined && reason !== outcome ? `: ${reason}` : '';
    print(flags.json === true ? json(shown) : `${outcome} (by ${by})${why}`);
    if (outcome === 'undecided') process.exitCode = exitCodes.failure;
  }
}

function readCount(flag: string, text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count > 0) return count;
  throw new AmpError('AMP-1502', `${flag} must be a whole number above zero, not "${text}".`);
}

async function findVoters(agent: Agent, text: string, limit: number): Promise<readonly Did[]> {
  const hits = (await agent.discover(text, { limit })).flatMap((skill) => skill.hits);
  const found = [...new Set(hits.map((hit) => hit.agent))].slice(0, limit);
  if (found.length === 0) throw new AmpError('AMP-1502', `No agent was found for "${text}".`, { text });
  return found;
}

function describeStep(step: TierReport): string {
  switch (step.kind) {
    case 'ballot':
      return `ballot: ${step.outcome.outcome}`;
    case 'debate':
      return `debate: ${step.end.converged ?? `no agreement among ${step.end.supported.join(', ')}`}`;
    case 'person-asked':
      return `a person is asked (${step.why}): ampmesh approvals`;
    case 'person-answered':
      return `a person answered: ${step.answer.verdict} ${step.answer.option ?? ''}`.trim();
  }
}

function keepCertificate(steps: readonly TierReport[], file: string): void {
  const ballot = steps.findLast((step) => step.kind === 'ballot');
  if (ballot?.kind !== 'ballot') {
    throw new AmpError('AMP-1502', 'No vote was held, so there is no certificate.');
  }
  writeFileSync(file, `${JSON.stringify(ballot.outcome.certificate, null, 2)}\n`);
}
