/** Holds a vote in a space. One agent asks, the members sign their ballots, and the outcome has a certificate. */

import type { Did } from '../../protocol/brand.ts';
import {
  type BallotTopic,
  ballotTopicFeature,
  type DecisionRecord,
  findCount,
  generalTopic,
  tally,
} from '../../protocol/decisions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { livenessFeature } from '../../protocol/liveness.ts';
import type { Agent, Delivered } from '../connection/index.ts';
import { listSilentMachines, makeId, waitFor } from '../connection/index.ts';
import { listUnanswered } from '../space/index.ts';
import { acceptInvitations, answerInvitation, isPlainInvitation } from './invitations.ts';
import { reportAbsent, reportUndecided } from './report-vote.ts';
import { hasTopicHandler, isSameTopic, registerTopic, topicOf } from './topic-handlers.ts';

/**
 * The counting rule. With `byzantine`, the members' nodes agree on the count by BFT consensus. With the others, the
 * requester's node counts, and a verifier of the certificate recounts.
 */
export type DecideRule =
  | 'majority'
  | 'two-thirds'
  | 'unanimity'
  | 'weighted'
  | 'approval'
  | 'ranked'
  | 'byzantine';

export interface DecideInit {
  /** Once the outcome is certain, waits for no voter that is late or on a suspect machine. @default false */
  readonly closeEarly?: boolean;
  readonly question: string;
  /** The options, from 2 to 32, each at most 256 characters. */
  readonly options: readonly string[];
  readonly rule: DecideRule;
  /** The time limit of the whole vote, in ms. */
  readonly deadlineMs: number;
  /**
   * Members who vote, and invited agents that have not answered, which count as absent.
   * @default all of both, including the caller
   */
  readonly voters?: readonly Did[];
  /** For the rule `weighted`: each voter's weight, an integer from 1 to 1,000. */
  readonly weights?: Readonly<Record<string, number>>;
  /** Hand the question to a person (`ampmesh approvals`) when the agents do not decide it. */
  readonly escalate?: boolean;
  /** Tells the voters' programs what the vote is about. @default `{ kind: 'general' }` */
  readonly topic?: BallotTopic;
  readonly signal?: AbortSignal;
}

export interface DecideOutcome {
  readonly decision: string;
  readonly question: string;
  /** The option, or `undecided`. */
  readonly outcome: string;
  readonly reason?: string;
  /** For an undecided BFT vote: how strongly the certificate proves that no decision was possible. */
  readonly level?: 'claimed' | 'witnessed' | 'conclusive';
  /** The invited voters that never joined. They count like voters without a ballot, but the certificate omits them. */
  readonly absent?: readonly Did[];
  /** Write it to a file: `ampmesh certificate verify <file>` checks it without a node. */
  readonly certificate: Readonly<Record<string, unknown>>;
}

/** The question that a voter receives. */
export interface Question {
  readonly decision: string;
  readonly space: string;
  readonly from: Did;
  readonly question: string;
  readonly options: readonly string[];
  readonly rule: string;
  readonly topic: BallotTopic;
  /** Integer Unix ms. */
  readonly deadlineAt: number;
}

/** A vote: one option, several for `approval`, or a best-first list for `ranked`. `undefined` abstains. */
export type Answer =
  | string
  | readonly string[]
  | { readonly choice: string | readonly string[]; readonly opinion?: string; readonly leader?: Did }
  | undefined;

type BallotHandler = (question: Question) => Answer | Promise<Answer>;

/** Extra time after the deadline for the node's outcome to arrive. */
const graceMs = 15_000;

/**
 * Puts a question to a vote in a space, and waits for the outcome from this agent's node.
 * @throws AmpError AMP-1857 if the question is invalid, or if half of the voters never answered their invitation;
 * AMP-1505 if the node does not respond in time.
 */
export async function decide(agent: Agent, space: string, init: DecideInit): Promise<DecideOutcome> {
  const { members, unanswered } = listUnanswered(agent, space);
  const absent = unanswered.filter((did) => init.voters?.includes(did) ?? true);
  if (absent.length === 0) return holdBallot(agent, space, init);
  reportAbsent(agent, space, absent);
  const voters = (init.voters ?? members).filter((did) => !absent.includes(did));
  const weightOf = (did: Did) => init.weights?.[did] ?? 1;
  const sum = (dids: readonly Did[]) => dids.reduce((total, did) => total + weightOf(did), 0);
  if (sum(absent) >= sum(voters)) {
    reportUndecided(agent, space, 'too-few-joined');
    const machines = await listSilentMachines(agent, absent);
    const where =
      machines.length === 0 ? '' : ` These machines are offline or do not answer: ${machines.join(', ')}.`;
    throw new AmpError(
      'AMP-1857',
      `${absent.length} of ${absent.length + voters.length} voters did not answer the invitation, so no vote was held.${where}`,
      { absent, machines },
      undefined,
      'Check that they are running, and that they handle ballots.',
    );
  }
  const decided = await holdBallot(agent, space, { ...init, voters }, sum(absent));
  const count = findCount(decided.certificate);
  if (count === undefined || decided.outcome === 'undecided') return { ...decided, absent };
  // The node counted only the members. The outcome must also hold among all who were meant to vote.
  const all = [...count.decision.voters, ...absent.map((did) => ({ did, key: did, weight: weightOf(did) }))];
  const isUpheld = tally({ ...count.decision, voters: all }, count.ballots).type === 'decided';
  if (!isUpheld) reportUndecided(agent, space, 'too-few-joined');
  return { ...decided, absent, ...(!isUpheld && { outcome: 'undecided', reason: 'too-few-joined' }) };
}

async function holdBallot(
  agent: Agent,
  space: string,
  init: DecideInit,
  absentWeight = 0,
): Promise<DecideOutcome> {
  const nowMs = Date.now();
  const decision = makeId(nowMs);
  const asked = {
    type: 'decide',
    decision,
    space,
    question: init.question,
    options: [...init.options],
    rule: init.rule,
    deadlineAt: nowMs + init.deadlineMs,
    ...(init.voters === undefined ? {} : { voters: [...init.voters] }),
    ...(init.weights === undefined ? {} : { weights: { ...init.weights } }),
    ...(init.escalate === undefined ? {} : { escalate: init.escalate }),
    ...(agent.nodeFeatures?.includes(ballotTopicFeature) && { topic: init.topic ?? generalTopic }),
    ...(init.closeEarly && agent.nodeFeatures?.includes(livenessFeature) && { closeEarly: { absentWeight } }),
  };
  const onTimeout = (): never => {
    throw new AmpError('AMP-1505', `The vote on "${init.question}" did not end in time.`, { decision });
  };
  const limits = { signal: init.signal, timeoutMs: init.deadlineMs + graceMs, onTimeout };
  return waitFor<DecideOutcome>(limits, (resolve, reject) => {
    let isOpen = false;
    const subscriptions = [
      agent.on('event', (subscription, event) => {
        if (subscription !== `decision:${decision}`) return;
        if (event.kind === 'opened') isOpen = true;
        if (event.kind === 'decided') resolve(event as unknown as DecideOutcome);
      }),
      agent.on('error', (error) => error.facts.about === decision && reject(error)),
      agent.on('over', reject),
      // Resend after a reconnect. The request is idempotent.
      agent.on('up', () => isOpen || agent.tellNode(asked)),
    ];
    agent.tellNode(asked);
    return subscriptions;
  });
}

/**
 * Votes on the ballots of this agent's spaces, and accepts the invitations to them unless the program answers those
 * itself. Returns a function that stops voting.
 */
export function onBallot(...given: Parameters<typeof answerBallots>): () => void {
  const [agent, , onProblem = () => undefined] = given;
  const endings = [answerBallots(...given), acceptInvitations(agent, onProblem)];
  return () => {
    for (const end of endings) end();
  };
}

/**
 * Like {@link onBallot}, for an agent that joins spaces by its own rules. The node signs each vote with the session key,
 * and votes are resent after a reconnect until confirmed.
 */
export function answerBallots(
  agent: Agent,
  handler: BallotHandler,
  onProblem: (problem: Error) => void = () => undefined,
  /** Questions that this rejects are left to another handler of the same agent. */
  accepts: (question: string, topic: BallotTopic) => boolean = () => true,
): () => void {
  const isGeneral: typeof accepts = (question, topic) =>
    !hasTopicHandler(agent, topic) && accepts(question, topic);
  return serveBallots(agent, handler, onProblem, isGeneral);
}

/** Votes on the ballots of one job or search, in place of the agent's general handlers. Returns a function that stops. */
export function answerTopic(
  agent: Agent,
  topic: BallotTopic,
  handler: BallotHandler,
  onProblem: (problem: Error) => void = () => undefined,
): () => void {
  const endings = [
    registerTopic(agent, topic),
    serveBallots(agent, handler, onProblem, (_, asked) => isSameTopic(asked, topic)),
    agent.on('message', (message) => {
      if (isPlainInvitation(message) && isSameTopic(topicOf(message, message.goal), topic))
        answerInvitation(agent, message).catch(agent.report);
    }),
  ];
  return () => {
    for (const end of endings) end();
  };
}

function serveBallots(
  agent: Agent,
  handler: BallotHandler,
  onProblem: (problem: Error) => void,
  accepts: (question: string, topic: BallotTopic) => boolean,
): () => void {
  /** Votes that the node has not confirmed yet. */
  const said = new Map<string, Record<string, unknown>>();

  async function answerBallot(message: Delivered): Promise<void> {
    if (message.type !== 'ballot' || message.record === undefined || message.deadlineAt <= Date.now()) return;
    const { decision, question, options, rule, deadlineAt } = message;
    const { voters } = (message.record.decision as Partial<DecisionRecord>) ?? {};
    const topic = topicOf(message, question);
    if (!accepts(question, topic) || voters?.some(({ did }) => did === agent.did) === false) return;
    const from = message.from as Did;
    const space = message.space ?? '';
    say(decision, await handler({ decision, space, from, question, options, rule, topic, deadlineAt }));
  }

  function say(decision: string, answer: Answer): void {
    const vote = { type: 'vote', decision, ...readAnswer(answer) };
    said.set(decision, vote);
    agent.tellNode(vote);
  }

  const endings = [
    agent.on('message', (message) => void answerBallot(message).catch(onProblem)),
    // An agent answers its own question too.
    agent.on('event', (subscription, event) => {
      if (event.kind === 'voted') said.delete(String(event.decision));
      if (event.kind === 'tie') void breakTie(event).catch(onProblem);
      if (subscription.startsWith('decision:') && event.kind === 'decided')
        said.delete(String(event.decision));
      if (event.kind === 'asked') void answerBallot(event.ballot as Delivered).catch(onProblem);
    }),
    agent.on('error', (error) => {
      if (said.delete(String(error.facts.about))) onProblem(error);
    }),
    agent.on('up', () => {
      for (const vote of said.values()) agent.tellNode(vote);
    }),
  ];

  async function breakTie(event: Record<string, unknown>): Promise<void> {
    const topic = topicOf(event, String(event.question));
    if (!accepts(String(event.question), topic)) return;
    const decision = String(event.decision);
    const answer = await handler({
      decision,
      space: '',
      from: agent.did,
      question: String(event.question),
      options: event.options as readonly string[],
      rule: 'tie',
      topic,
      deadlineAt: Number.MAX_SAFE_INTEGER,
    });
    say(decision, answer);
  }

  return () => {
    for (const end of endings) end();
  };
}

function readAnswer(answer: Answer): { choice: readonly string[]; opinion?: string; leader?: Did } {
  if (answer === undefined) return { choice: [] };
  if (typeof answer === 'string') return { choice: [answer] };
  if (Array.isArray(answer)) return { choice: answer as readonly string[] };
  const { choice, ...rest } = answer as Exclude<Answer, string | readonly string[] | undefined>;
  return { ...rest, choice: typeof choice === 'string' ? [choice] : choice };
}
