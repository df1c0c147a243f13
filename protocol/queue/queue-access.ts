/** Applies the decision on access to a queue: its audience and daily budget, and the limits of personal machines. */
import { type Checked, refuse } from '../errors.ts';
import {
  type Decision,
  decide,
  Gate,
  type Identity,
  isSamePerson,
  type Resource,
  serveOnlyRefusal,
} from '../privacy/index.ts';
import { changesRule, type QueueCall } from './queue-call.ts';
import { isUnused } from './queue-requests.ts';
import type { QueueStateMachine } from './queue-state.ts';
import type { OpenQueue } from './queue-stats.ts';
import { deploymentsQueue, isMeshQueue, isStateQueue, type QueueVerb } from './requests.ts';
import { isStateOwner } from './state-queues.ts';
import type { QueueStats } from './task-record.ts';

/** These need a lease, which only an allowed claim gives. */
const reportVerbs: readonly QueueVerb[] = [
  'renew',
  'checkpoint',
  'finish',
  'fail',
  'release',
  'record',
  'steps',
  'suspend',
  'emit',
  'budget',
];
/** What a batch does with its calls. */
const callersVerbs: readonly QueueVerb[] = ['add', 'results', 'follow', 'cancel', 'retry'];
const foundingVerbs: readonly QueueVerb[] = ['add', 'claim', 'configure', 'schedule'];

export function toQueueResource({
  queue,
  settings,
  owner,
}: Pick<QueueStats, 'queue' | 'settings' | 'owner'>): Resource {
  return { kind: 'queue', name: queue, owner, audience: settings.audience, daily: settings.daily };
}

function resourceOf({ name, settings, rows }: QueueStateMachine): Resource {
  return toQueueResource({ queue: name, settings, owner: rows.head.owner });
}

/** Refuses a personal machine what concerns the whole mesh. A deployment's plan names its bundles. */
export function judgeMachine({ request, isPersonal, identify }: QueueCall): Checked<never> | undefined {
  if (isPersonal && identify().isServeOnly) return { ok: false, refusal: serveOnlyRefusal };

  const movesQueue = request.do === 'configure' && request.with.partitions !== undefined;
  const isRestricted = movesQueue || request.queue === deploymentsQueue;
  if (!isPersonal || !isRestricted) return undefined;
  return toRefusal(request.queue, decide(identify(), 'store', { kind: 'work', name: request.queue }));
}

/** Returns the refusal, if there is one. An allowed request may change the queue's owner, and the caller's budget. */
export function judgeAccess(queue: OpenQueue, call: QueueCall, atMs: number): Checked<never> | undefined {
  const { book } = queue;
  const { audience, daily } = book.settings;
  const isPlain = (audience ?? daily ?? book.rows.head.owner) === undefined;
  const isOpenRequest = () => isPlain && !call.isPersonal && !changesRule(call.request);
  if (isMeshQueue(book.name) || isOpenRequest()) return undefined;

  const isCallers = isStateQueue(book.name) && callersVerbs.includes(call.request.do);
  const who = (isCallers ? call.findBatchOwner?.() : undefined) ?? call.identify();
  if (call.isPersonal && foundingVerbs.includes(call.request.do) && isUnused(queue)) setOwner(book, who);

  const decision = call.role === 'operator' ? undefined : decideRequest(queue, call, who, atMs);
  if (decision?.isAllowed === false) return toRefusal(book.name, decision);

  const { owner } = book.rows.head;
  const isShared = call.request.do === 'claim' && owner !== undefined && !isSamePerson(owner, who);
  if (changesRule(call.request)) setOwner(book, who);
  // Being first to use a name gives no power over another person's workers.
  else if (isShared && (audience ?? daily) === undefined) setOwner(book, undefined);
  return undefined;
}

/** Returns `undefined` for a request that needs no decision. */
function decideRequest(
  { book, schedules }: OpenQueue,
  call: QueueCall,
  who: Identity,
  atMs: number,
): Decision | undefined {
  const { request } = call;
  const resource = resourceOf(book);

  switch (request.do) {
    case 'add':
      return chargeTasks(book, call, who, atMs);
    case 'claim':
      // The audience of a task board works on its tasks, which have a stage.
      if (request.with.stage !== undefined && decide(who, 'use', resource).isAllowed) return undefined;
      return decide(who, 'serve', resource);
    case 'configure':
      // The state key proves who owns a state.
      if (isStateOwner(book, call)) return undefined;
      return decide(who, 'administer', { ...resource, isReserved: changesRule(request) });
    case 'history':
    case 'retry':
      return isStateOwner(book, call) ? undefined : decide(who, 'use', resource);
    case 'keys':
    case 'erase':
      // The state key protects these requests, so the queue's audience is not checked.
      return undefined;
    case 'schedule':
    case 'unschedule': {
      const { owner = call.owner } = schedules.byName.get(request.with.name) ?? {};
      // A schedule's tasks pass no gate, and would outlast a change of the audience.
      const isOwnAffair = owner === call.owner && (resource.audience ?? resource.daily) === undefined;
      return decide(who, isOwnAffair ? 'use' : 'administer', resource);
    }
    default:
      if (request.do === 'finish' && request.with.claim !== undefined) return decide(who, 'serve', resource);
      return reportVerbs.includes(request.do) ? undefined : decide(who, 'use', resource);
  }
}

/** A task that exists already is a repeat, and costs nothing. */
function countNewTasks(book: QueueStateMachine, { request, ticket }: QueueCall): number {
  const tasks = request.do === 'add' ? request.with.tasks : [];
  return tasks.filter(({ id }, at) => book.find(id ?? `${ticket}.${at}`) === undefined).length;
}

function chargeTasks(book: QueueStateMachine, call: QueueCall, who: Identity, atMs: number): Decision {
  const queue = resourceOf(book);
  // A call with a key has the rule of its skill, which admits neither the owner nor trusted machines as such.
  const isSkill = isStateQueue(book.name) && call.partAudience?.join() !== queue.audience?.join();
  const resource: Resource = isSkill ? { ...queue, kind: 'skill' } : queue;
  const count = resource.daily === undefined ? 0 : countNewTasks(book, call);
  if (count === 0) return decide(who, 'use', resource);

  const gate = new Gate({
    load: () => book.rows.head.usage,
    save(usage) {
      book.rows.head.usage = usage;
      book.rows.saveHead();
    },
  });
  const daily = Math.ceil(resource.daily! / (book.partition?.count ?? 1));
  return gate.pass(who, { ...resource, daily }, atMs, count);
}

/** Everybody sees a queue's counts and its rule, but the label of a schedule quotes its task. */
export function hideSchedules(stats: QueueStats, call: QueueCall): QueueStats {
  if (stats.settings.audience === undefined || call.role === 'operator') return stats;
  return decide(call.identify(), 'use', toQueueResource(stats)).isAllowed
    ? stats
    : { ...stats, schedules: [] };
}

function setOwner({ rows }: QueueStateMachine, who: Identity | undefined): void {
  rows.head.owner = who && { signer: who.signer, person: who.person };
  rows.saveHead();
}

function toRefusal(queue: string, { isAllowed, reason }: Decision): Checked<never> | undefined {
  return isAllowed
    ? undefined
    : refuse('AMP-1212', `The queue ${queue} refuses this, because ${reason}.`, 'queue');
}
