/** The state of the mesh in one answer, with what needs attention first. */

import { QueueLink } from '../../client/queue/index.ts';
import { mayApprove } from '../../node/access/index.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { authorize, hasRight, maySeeEvent, type Route, rightNames } from '../../node/permissions/index.ts';
import { listCallApprovals } from '../../node/runtime/all-approvals.ts';
import type { MeshEvent } from '../../node/runtime/core/index.ts';
import type { PendingApproval } from '../../node/runtime/decisions/index.ts';
import { presentEvent } from '../../node/runtime/present-event.ts';
import { summariseAnswer } from '../../protocol/decisions/index.ts';
import type { QueueStats } from '../../protocol/queue/index.ts';
import { createDescriber, formatEntry, type LoggedEvent } from '../../protocol/timeline/index.ts';
import { type AvoidedWorker, describeAvoided } from '../../protocol/work/index.ts';
import type { Attention, ShownJob, ShownNode, ShownNow } from './browser/api-types.ts';
import { hasLlm } from './has-llm.ts';
import type { JobViews } from './jobs.ts';
import { listNodes, nameOfNode } from './nodes.ts';
import type { PageViewer } from './person.ts';
import { readSharesVersion } from './shared.ts';
import type { Traffic } from './traffic.ts';

const shownMax = { events: 30, jobs: 6, heldUp: 20, approvals: 50, inbox: 50, answered: 8 } as const;
/** A job without a contribution, or a task without a worker, is flagged after this long. */
const stalledMs = 20_000;
const alarmMs = 3_600_000;
const everyMs = { queues: 10_000, names: 600_000, approvals: 2_000 } as const;
const recentMax = 300;

export function openNow(
  { observability, mesh, onProblem }: IntegrationHost,
  jobs: JobViews,
  traffic: Traffic,
) {
  const { peer } = observability;
  const recent = peer.events
    .since(peer.events.lastSeq - 10 * recentMax, 10 * recentMax)
    .filter(isNews)
    .slice(-recentMax);
  peer.events.watch((event) => {
    if (!isNews(event)) return;
    recent.push(event);
    if (recent.length > recentMax) recent.shift();
  });
  const askedAtMs = { queues: 0, names: 0, approvals: 0 };
  let callApprovals: readonly PendingApproval[] = [];
  peer.events.watch(({ kind, id }) => {
    if (kind === 'approval-given') callApprovals = callApprovals.filter((approval) => approval.id !== id);
  });
  let queues: readonly (QueueStats & { readonly isGrowing: boolean })[] = [];

  /** Refreshes data that needs a query to other nodes. It runs rarely, and a later request shows the result. */
  function refresh(what: keyof typeof everyMs, ask: () => Promise<unknown>): void {
    if (Date.now() - askedAtMs[what] < everyMs[what]) return;
    askedAtMs[what] = Date.now();
    ask().catch(onProblem);
  }

  /** Without a majority of the keepers, which is shown as a fault, the last list stays. */
  async function readCallApprovals(): Promise<void> {
    const listed = await listCallApprovals(peer);
    if (listed.ok) callApprovals = listed.value;
  }

  async function readQueues({ person }: PageViewer): Promise<void> {
    const link = new QueueLink(await person!.agent(), undefined, { timeoutMs: everyMs.queues });
    const all = await Array.fromAsync(link.page<QueueStats>('stats', {}));
    queues = all.map((stats) => ({
      ...stats,
      isGrowing: queues.some((old) => old.queue === stats.queue && old.waiting < stats.waiting),
    }));
  }

  function* findNodeFaults(nodes: readonly ShownNode[]): Generator<Attention> {
    const problems = observability.problems();
    const down = nodes.filter(({ isUp }) => !isUp);
    const away = Map.groupBy(down.length === 0 ? [] : peer.attachments(), ({ node }) => node);
    for (const { did, name } of down) {
      const names = (away.get(did) ?? []).map((agent) => agent.name);
      const cutOff =
        names.length === 0
          ? ''
          : `Cut off: ${names.slice(0, 5).join(', ')}${names.length > 5 ? ' and more' : ''}. `;
      const known = problems.find((problem) => problem.peer === did);
      const todo =
        known === undefined
          ? 'Check that its machine and its node are running.'
          : `${known.what.replace(/^.*? is not connected: /, 'Its address ')} ${known.todo.replace(/If it is gone permanently.*/, 'The other nodes keep working without it.')}`;
      yield {
        level: 'fault',
        what: `Node ${name} is unreachable`,
        todo: `${cutOff}${todo}`,
        to: `agents?node=${did}`,
      };
    }
    for (const { peer: node, level, what, todo } of problems) {
      if (!down.some(({ did }) => did === node)) {
        yield { level: level === 'fault' ? level : 'warning', what, todo };
      }
    }
    yield* warnOfAvoided(peer.listAvoidedWorkers());
    const { deadCount } = peer.delivery.machine.gauges;
    if (deadCount > 0) {
      yield warn(
        `Messages that could not be delivered: ${deadCount}`,
        '“ampmesh mail” lists them with their reasons.',
      );
    }
  }

  function* warnOfAvoided(workers: readonly AvoidedWorker[], queue?: string): Generator<Attention> {
    for (const worker of workers) {
      const { what, todo } = describeAvoided(worker, peer.nowMs(), queue);
      yield warn(what, todo);
    }
  }

  function* findWorkFaults(viewer: PageViewer): Generator<Attention> {
    for (const { queue, waiting, delayed, oldestMs, workers, isGrowing, settings, dead, avoided } of queues) {
      yield* warnOfAvoided(avoided ?? [], queue);
      // The node's own queues hold runs, which Overview names one by one.
      if (dead > 0 && !queue.startsWith('@')) {
        yield warn(
          `Queue ${queue} has dead tasks: ${dead}`,
          `“ampmesh queue tasks ${queue} --state dead” says why. Retry or cancel them.`,
        );
      }
      if (settings.isPaused || oldestMs < (isGrowing ? everyMs.queues : stalledMs)) continue;
      const facts = `Tasks waiting: ${waiting - delayed}, the oldest for ${Math.round(oldestMs / 1_000)} s. Workers: ${workers}.`;
      yield warn(
        `Queue ${queue} is ${isGrowing ? 'growing' : 'behind'}`,
        `${facts} “ampmesh queue serve” adds a worker.`,
      );
    }
    for (const event of observability.alarms.values()) {
      if (peer.nowMs() - event.atMs > alarmMs) continue;
      const name = peer.attachments().find(({ agent }) => agent === event.agent)?.name ?? 'An agent';
      yield event.kind === 'drift'
        ? {
            ...warn(`${name} shows drift`, 'Its latest answers differ from its earlier ones.'),
            to: `agents/${event.agent}`,
          }
        : warn(
            describe(viewer, event),
            String(event.todo ?? 'This happened within the last hour. “ampmesh events” shows details.'),
          );
    }
  }

  /** The entries of the timeline, among the node's administrative events. */
  function listLatest(viewer: PageViewer, events: readonly MeshEvent[]): ShownNow['events'] {
    const lines: ShownNow['events'][number][] = [];
    const toEntries = createDescriber((other) =>
      lines.push({ atMs: other.atMs, text: describe(viewer, other) }),
    );
    for (const event of events.slice(-2 * shownMax.events)) {
      for (const entry of toEntries(presentEvent(peer, event, viewer.access))) {
        lines.push({ atMs: entry.atMs, text: formatEntry(entry) });
      }
    }
    return lines.slice(-shownMax.events);
  }

  function describe(viewer: PageViewer, event: LoggedEvent): string {
    const who =
      event.by ??
      event.name ??
      (typeof event.peer === 'string' ? nameOfNode(observability, viewer, event.peer) : undefined);
    const what = String(event.type ?? (event.verdict === 'deny' ? 'approval denied' : event.kind)).replaceAll(
      /[-_]/g,
      ' ',
    );
    const detail =
      event.excerpt ??
      event.question ??
      event.what ??
      event.reason ??
      event.text ??
      event.model ??
      event.verdict;
    return [who, what, /^\{.*?"title":"([^"]+)/.exec(String(detail))?.[1] ?? detail]
      .filter((part) => typeof part === 'string')
      .join(' · ')
      .slice(0, 160);
  }

  return (viewer: PageViewer): ShownNow => {
    const { access, person, name } = viewer;
    const may = (route: Route) => authorize(access, route).ok;
    const nowMs = peer.nowMs();
    const nodes = may('GET /peers') || may('GET /agents') ? listNodes(observability, viewer) : [];
    if (
      may('GET /members') &&
      nodes.some(({ did, isUp }) => isUp && observability.mesh.nameOf(did) === undefined)
    ) {
      refresh('names', () => observability.mesh.list());
    }
    // Asking for queues in a mesh that has none would make its nodes choose keepers.
    if (may('GET /doctor') && peer.keeping.made !== undefined) refresh('queues', () => readQueues(viewer));
    const known = jobs.list(viewer);
    const running = known.filter(({ end }) => end === undefined);
    const stalled = running
      .slice(-shownMax.heldUp)
      .filter((head) => nowMs - jobs.standOf(head).progressAt > stalledMs);
    const attention = [
      ...(may('GET /status') ? findNodeFaults(nodes) : []),
      ...stalled.flatMap((head) =>
        warnOfHoldUp(
          jobs.summarise(viewer, head),
          may('GET /approvals') &&
            peer.approvals.list().some(({ work, answer }) => !answer && work === head.space),
        ),
      ),
      ...(may('GET /doctor') ? findWorkFaults(viewer) : []),
    ];
    const events = may('GET /events') ? recent.filter((event) => maySeeEvent(viewer, event)) : [];
    function jobOf(space: string | undefined) {
      const head = known.find((jobHead) => space !== undefined && jobHead.space === space);
      return head && { id: head.id, query: head.query.slice(0, 200) };
    }
    if (may('GET /approvals')) refresh('approvals', readCallApprovals);
    const asked = may('GET /approvals')
      ? [...callApprovals, ...peer.approvals.list()].filter((approval) => mayApprove(peer, access, approval))
      : [];
    const approvals = asked.filter(({ answer }) => answer === undefined);
    const answered = asked.flatMap(({ answer, question: text, space, work = space }) =>
      answer === undefined
        ? []
        : {
            at: answer.at,
            job: jobOf(work),
            how: summariseAnswer(answer),
            text,
          },
    );
    const { calls = [], questions = [] } = person?.listOpen() ?? {};
    return {
      nowMs,
      node: nameOfNode(observability, viewer, peer.self),
      mesh,
      sharesVersion: readSharesVersion(observability),
      hasLlm: hasLlm(peer),
      me: {
        name,
        did: person?.did,
        may: rightNames.filter((right) => hasRight(access, right)),
        skill: person?.skill() ?? '',
      },
      attention: attention.sort((a, b) => Number(b.level === 'fault') - Number(a.level === 'fault')),
      nodes,
      calls,
      questions,
      waitingCount: approvals.length + questions.length + (person?.inbox().length ?? 0),
      approvals: approvals.reverse().slice(0, shownMax.approvals),
      inbox: person?.inbox().slice(0, shownMax.inbox) ?? [],
      jobs: [...new Set([...running, ...known])]
        .slice(0, shownMax.jobs)
        .map((head) => jobs.summarise(viewer, head)),
      answered: [...answered, ...(person?.answered() ?? [])]
        .sort((a, b) => b.at - a.at)
        .slice(0, shownMax.answered)
        .map((answer) => ({ ...answer, text: answer.text.slice(0, 200) })),
      runningCount: running.length,
      events: listLatest(viewer, events),
      rates: may('GET /metrics') ? traffic.rates() : [],
    };
  };
}

const warn = (what: string, todo: string): Attention => ({ level: 'warning', what, todo });

function warnOfHoldUp({ id, query, waitsFor }: ShownJob, needsApproval: boolean): readonly Attention[] {
  return waitsFor.length === 0
    ? []
    : [
        {
          ...warn(
            `A job is held up by ${waitsFor.join(', ')}${needsApproval ? ' and waits for your approval' : ''}`,
            query,
          ),
          to: `jobs/${id}`,
        },
      ];
}

/** Filters out heartbeats and bookkeeping events, which would flood the list. */
function isNews({ kind, type, bytes, totalBytes }: MeshEvent): boolean {
  if (kind === 'model-download') return bytes === totalBytes;
  return (
    type !== 'progress' && !['members', 'agents-not-woken', 'outcome', 'play', 'blob-fetched'].includes(kind)
  );
}
