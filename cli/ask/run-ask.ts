/** Runs `ampmesh ask`: uploads the attachments, shows a timeline, and writes the answer and its files to a folder. */
import { type AttachedFile, upload } from '../../apps/documents/files/attachments.ts';
import { describeRuns } from '../../apps/jobs/answer/index.ts';
import {
  type Agent,
  type AskInit,
  ask,
  connectAgent,
  createAgentKey,
  type JobOffer,
  type JobResult,
  type ResourceNeeds,
  type Spending,
} from '../../client.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import type { AskOptions } from '../../protocol/job/ask-options.ts';
import { followJob } from '../../server/job-timeline.ts';
import { askRemembering, type RecallChoice } from '../answer-cache/cached-ask.ts';
import { findMembers } from '../connect/as-agent.ts';
import { followEvents } from '../inspect/follow-events.ts';
import { createTimeline, type Timeline } from '../inspect/timeline.ts';
import { type Line, live } from '../terminal/screen.ts';
import { readAttachFlag } from './attach.ts';
import { type Delivery, deliver } from './deliver.ts';

export type TeamOptions = AskOptions & Pick<AskInit, 'conversation' | 'isByzantine' | 'each' | 'baseCommit'>;

export interface AskCommandInit {
  readonly intent: string;
  readonly attach: readonly string[];
  readonly needs?: ResourceNeeds | undefined;
  readonly folders?: readonly string[] | undefined;
  /** Names of the only agents to ask. */
  readonly agents?: readonly string[] | undefined;
  readonly out: string;
  readonly deadlineMs: number;
  readonly nodes: readonly NodeAccess[];
  /** Receives the timeline's lines; `undefined` with `--json`. */
  readonly write: ((line: Line) => void) | undefined;
  readonly isColoured: boolean;
  /** For demos, which show how a team forms. Otherwise `ampmesh why` explains that. @default false */
  readonly showsOffers?: boolean;
  /** Characters in a line of the screen; timeline lines are cut to it. */
  readonly columns?: number | undefined;
  /** Ends the job early and delivers the partial result. */
  readonly signal?: AbortSignal;
  /** Requires each part to be reviewed by another agent of the same domain. */
  readonly review?: boolean;
  /** The budget for LLM calls, summed over all agents. */
  readonly budget?: Spending;
  readonly team?: TeamOptions;
  /** The person at the terminal, if there is one. */
  readonly person?: Pick<AskInit, 'onQuestion' | 'mayApprove'> | undefined;
  /** @default a new key */
  readonly key?: Awaited<ReturnType<typeof createAgentKey>> | undefined;
  /** Files that an earlier turn made. They are attached, but not remembered for the next turn. */
  readonly made?: readonly string[];
  /** Enables the answer cache: a cached answer may be returned, and the new answer is stored. */
  readonly recall?: RecallChoice;
}

/** Offer timeouts scale with the time that joining took, because on a busy machine the agents are slow too. */
const tolerance = { firstOffer: 20, otherOffers: 5, joinedMsMax: 3_000 } as const;
/** The default offer timeouts of `ask`. */
const offerMs = { first: 5_000, others: 700 } as const;

export interface AskOutcome extends Delivery {
  readonly result: JobResult;
}

/**
 * Submits a request, waits for the job to end and writes its result.
 * @throws AmpError AMP-1502 for files that cannot be sent, before the request is submitted; AMP-1406 when no agent can
 * help; Error when the signal aborts before any agent took the job.
 */
export async function runAsk(init: AskCommandInit): Promise<AskOutcome> {
  const attached = await readAttachFlag([...init.attach, ...(init.made ?? [])]);
  const watching = new AbortController();
  const startedAtMs = Date.now();
  const key = init.key ?? (await createAgentKey());
  const agent = await connectAgent({
    nodes: init.nodes.map((node) => ({ url: node.agentUrl, token: node.token })),
    name: 'asker',
    key,
    reconnectMs: 15_000,
  });
  const joinedMs = Math.min(tolerance.joinedMsMax, Date.now() - startedAtMs);
  const timeline = createTimeline({
    startAtMs: Date.now(),
    write: init.write ?? (() => undefined),
    isColoured: init.isColoured,
    columns: init.columns,
  });
  try {
    const files = await Promise.all(attached.map((file) => upload(agent, file)));
    sayConnection(agent, attached, timeline);
    if (init.write !== undefined) watchNodes(init.nodes, watching.signal, timeline);
    const opened = Promise.withResolvers<void>();
    const run: typeof ask =
      init.recall === undefined
        ? ask
        : (asker, said) => askRemembering(asker, key, { ...said, ...init.recall });
    const asked = run(agent, {
      query: init.intent,
      needs: init.needs,
      folders: init.folders,
      ...(init.write && process.stderr.isTTY && showDraft(timeline)),
      ...init.team,
      ...init.person,
      ...(init.write && { onEvent: describeRuns(timeline.say) }),
      ...(init.agents && { ...(await findMembers(agent, init.agents)), isWatched: true }),
      files,
      deadlineMs: init.deadlineMs,
      ...(init.signal === undefined ? {} : { signal: init.signal }),
      ...(init.budget === undefined ? {} : { budget: init.budget }),
      review: init.review === true,
      firstOfferMs: Math.max(offerMs.first, tolerance.firstOffer * joinedMs),
      offerWindowMs: Math.max(offerMs.others, tolerance.otherOffers * joinedMs),
      ...(init.showsOffers && { onOffer: (offer) => timeline.say(offer.name, describeOffer(offer)) }),
      onJudging: (name, doing = 'is deciding whether it can help') => timeline.say(name, doing),
      onProblem: (problem) =>
        timeline.say('asker', problem instanceof Error ? problem.message : String(problem)),
      onLog(space) {
        opened.resolve();
        watching.signal.addEventListener('abort', followJob({ space, say: timeline.say }));
      },
    });
    const result = await Promise.race([asked, endBefore(opened.promise, init.signal)]).finally(() =>
      live(''),
    );
    watching.abort();
    return { result, ...(await deliver(agent, result, { ...init, conversation: init.team?.conversation })) };
  } finally {
    watching.abort();
    await agent.flush();
    agent.close();
  }
}

function describeOffer({ bid, confidence, offer }: JobOffer): string {
  return bid === undefined ? `offers (${Math.round(confidence * 100)} % sure): ${offer}` : `bids: ${offer}`;
}

/** Shows the answer below the timeline while it is written. */
function showDraft(timeline: Timeline): Pick<AskInit, 'onText' | 'onTextReset'> {
  let draft = '';
  return {
    onText(piece) {
      draft += piece;
      live(`\n${draft}`);
    },
    onTextReset() {
      draft = '';
      live('');
      timeline.say('team', 'replaces its draft');
    },
  };
}

/** Rejects if the signal aborts before any agent has taken the job, because there is no partial result to wait for. */
function endBefore(opened: Promise<void>, signal: AbortSignal | undefined): Promise<never> {
  return new Promise((_, reject) => {
    let isOpen = false;
    void opened.then(() => {
      isOpen = true;
    });
    const end = (): void => {
      if (!isOpen) reject(new Error('Stopped before any agent took the job, so there is no result.'));
    };
    signal?.addEventListener('abort', end, { once: true });
    if (signal?.aborted === true) end();
  });
}

/** Reports lost and restored connections. After failing over to another node, it uploads the attachments again. */
function sayConnection(agent: Agent, attached: readonly AttachedFile[], timeline: Timeline): void {
  agent.on('down', (reason) =>
    timeline.say('asker', `lost its node (${reason}) and is connecting to another`),
  );
  agent.on('up', (welcome) => {
    timeline.say('asker', `is attached to a node again (${welcome.node.slice(-8)})`);
    Promise.all(attached.map((file) => upload(agent, file))).catch((error: unknown) =>
      timeline.say(
        'asker',
        `could not upload its files again: ${error instanceof Error ? error.message : String(error)}`,
      ),
    );
  });
  agent.on('error', (error) => timeline.say('asker', error.message));
}

/** Adds a line to the timeline when a node stops responding. */
function watchNodes(nodes: readonly NodeAccess[], signal: AbortSignal, timeline: Timeline): void {
  const onEnd = (node: NodeAccess): void => {
    if (!signal.aborted) timeline.say(node.name, 'has stopped responding');
  };
  for (const node of nodes) {
    void followEvents(node, { since: Number.MAX_SAFE_INTEGER, signal, onEvent: () => undefined, onEnd });
  }
}
