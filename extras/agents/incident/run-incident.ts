/**
 * The monitoring agent's workflow: detect the incident, ask for help, form a team, vote on the cause, award the repair,
 * and dissolve.
 */
import { readFileSync } from 'node:fs';
import { waitFor, within } from '../../../client/connection/index.ts';
import { isOperatorOf } from '../../../client/decisions/index.ts';
import {
  type Agent,
  callForProposals,
  connectSpace,
  type DecideOutcome,
  decide,
  onBallot,
  type Space,
} from '../../../client.ts';
import type { Did } from '../../../protocol/brand.ts';
import {
  causes,
  diagnose,
  findJump,
  type IncidentRole,
  isRepaired,
  readIncident,
  type ServiceConfig,
} from './incident.ts';

export interface IncidentInit {
  readonly files: { readonly metrics: string; readonly log: string; readonly config: string };
  /** Time for the decision, ms. */
  readonly deadlineMs: number;
  /** Time for the bids for the repair, ms. */
  readonly bidMs: number;
  /** A worker that is silent for this long counts as dead. It sends three heartbeats in this time. */
  readonly leaseMs: number;
  readonly print: (fact: Readonly<Record<string, unknown>>) => void;
}

interface Helper {
  readonly did: Did;
  readonly role: IncidentRole;
  readonly confidence: number;
}

/** The minimum confidence at which an agent joins the team. */
const teamConfidence = 0.5;
const helperCount = 4;
const answersMs = 15_000;
/** How long to wait for a person's approval. */
const personMs = 60_000;

export async function runIncident(
  agent: Agent,
  { files, deadlineMs, bidMs, leaseMs, print }: IncidentInit,
): Promise<void> {
  const [metrics, log, configText] = [files.metrics, files.log, files.config].map((file) =>
    readFileSync(file, 'utf8'),
  ) as [string, string, string];
  const incident = readIncident(metrics, log);
  const jump = findJump(incident, 'api_p99_ms');
  if (jump === undefined) return print({ stage: 'quiet' });
  const goal = `API latency increased ${Math.round(jump.ratio)}x at ${incident.minutes[jump.at]}`;
  print({ stage: 'noticed', goal });

  const helpers = await askForHelp(agent, goal, { metrics, log });
  print({ stage: 'answered', helpers: helpers.map(({ role, confidence }) => ({ role, confidence })) });
  const capacity = await connectSpace(
    agent,
    helpers.map((helper) => helper.did),
    { goal, acceptMs: answersMs },
  );
  const team = helpers.filter((helper) => helper.confidence >= teamConfidence);
  const found = await findCause(agent, goal, team);
  print({
    stage: 'teamed',
    team: ['monitoring', ...team.map((helper) => helper.role)].sort(),
    found: found.cause,
  });

  onBallot(agent, () => {
    print({ stage: 'asked' });
    const own = diagnose(incident);
    return own === undefined ? undefined : { choice: own.cause, opinion: own.why };
  });
  const outcome = await decide(agent, capacity.space.id, {
    question: `What is the cause? ${goal}`,
    options: causes,
    rule: 'byzantine',
    deadlineMs,
    escalate: true,
  });
  print({
    stage: 'decided',
    outcome: outcome.outcome,
    level: outcome.level,
    decision: outcome.decision,
    certificate: outcome.certificate,
  });
  const cause =
    outcome.outcome === 'undecided' ? await awaitPersonAnswer(agent, outcome, print) : outcome.outcome;

  const config = JSON.parse(configText) as ServiceConfig;
  const nameOf = (did: string) => helpers.find((helper) => helper.did === did)?.role;
  const contract = await callForProposals(agent, {
    to: team.map((helper) => helper.did),
    content: { task: `Repair: ${cause}`, decision: outcome.decision, config },
    skills: team.map((helper) => helper.role),
    criteria: { rule: 'quality' },
    bidMs,
    leaseMs,
    endMs: 40_000,
    onEvent(event) {
      if (event.kind === 'awarded') print({ stage: 'awarded', to: nameOf(event.to), fencing: event.fencing });
      if (event.kind === 'fault') print({ stage: 'fault', about: nameOf(event.about), fault: event.fault });
    },
  });
  if (contract.kind === 'result') {
    const { config: repaired } = contract.result.content as { config: ServiceConfig };
    const facts = {
      by: nameOf(contract.winner),
      fencing: contract.fencing,
      isRepaired: isRepaired(repaired, incident),
    };
    print({ stage: 'repaired', ...facts, config: repaired });
  } else print({ stage: 'not-repaired', ...contract });
  await found.space.dissolve('repaired');
  await capacity.space.dissolve('over');
  await untilSpaces([found.space, capacity.space], (space) => space.isClosed);
  print({ stage: 'dissolved' });
}

/** Broadcasts the incident with its files, and collects each agent's confidence that it is affected. */
async function askForHelp(
  agent: Agent,
  goal: string,
  texts: { readonly metrics: string; readonly log: string },
): Promise<readonly Helper[]> {
  const bytes = (text: string) => new TextEncoder().encode(text);
  const attachments = [
    await agent.blobs.put('metrics.csv', 'text/csv', bytes(texts.metrics)),
    await agent.blobs.put('incident.log', 'text/plain', bytes(texts.log)),
  ];
  const helpers: Helper[] = [];
  const enough = Promise.withResolvers<void>();
  const ending = agent.on('message', (message) => {
    if (message.type !== 'capability_match' || typeof message.offer !== 'object') return;
    const { role } = message.offer as { readonly role: IncidentRole };
    helpers.push({ did: message.from as Did, role, confidence: message.confidence });
    if (helpers.length === helperCount) enough.resolve();
  });
  await agent.broadcast(goal, { attachments });
  await within(enough.promise, answersMs);
  ending();
  return helpers.sort((a, b) => b.confidence - a.confidence);
}

/** Opens a team space in which each member posts its findings. The cause with the most support wins. */
async function findCause(
  agent: Agent,
  goal: string,
  team: readonly Helper[],
): Promise<{ readonly space: Space; readonly cause: string | undefined }> {
  const { space } = await connectSpace(
    agent,
    team.map((helper) => helper.did),
    { goal: `Find the cause: ${goal}`, acceptMs: answersMs },
  );
  const said = (): readonly string[] =>
    space
      .entries()
      .flatMap((entry) =>
        entry.type === 'proposal' && typeof entry.content === 'object' ? [String(entry.content.cause)] : [],
      );
  await untilSpaces([space], () => said().length >= team.length);
  const counts = new Map<string, number>();
  for (const cause of said()) counts.set(cause, (counts.get(cause) ?? 0) + 1);
  return { space, cause: [...counts].sort((a, b) => b[1] - a[1])[0]?.[0] };
}

/** Waits for the node's operator to decide, after the agents failed to. */
function awaitPersonAnswer(
  agent: Agent,
  { decision }: DecideOutcome,
  print: IncidentInit['print'],
): Promise<string> {
  print({ stage: 'escalated', decision });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('nobody answered')), personMs);
    agent.on('message', async (message) => {
      if (message.type !== 'approve' || message.of !== decision) return;
      if (!(await isOperatorOf(agent, message.from as Did, agent.node).catch(reject))) return;
      clearTimeout(timer);
      print({ stage: 'approved', verdict: message.verdict, option: message.option });
      if (message.verdict === 'approve' && message.option !== undefined) resolve(message.option);
      else reject(new Error('a person denied it'));
    });
  });
}

/** Resolves once the condition holds for all these spaces. */
async function untilSpaces(spaces: readonly Space[], holds: (space: Space) => boolean): Promise<void> {
  while (!spaces.every(holds)) await waitFor({}, (wake) => spaces.map((space) => space.onChange(wake)));
}
