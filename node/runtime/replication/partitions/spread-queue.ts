/** Runs a request on a queue with partitions: splits it, sends the parts, and merges the answers. */
import { isCodeNamed, refuse } from '../../../../protocol/errors.ts';
import { AnswerPage, addStats, type QueueStats } from '../../../../protocol/queue/index.ts';
import {
  cursorSeparator,
  findUnsupported,
  outdatedCursor,
  partitionOf,
  type QueueRoute,
} from '../../../../protocol/queue/partitions/index.ts';
import type { QueueRequest, QueueWith } from '../../../../protocol/queue/requests.ts';
import type { TaskEnded } from '../../../../protocol/queue/task-record.ts';
import type { RelayAnswer } from '../call-relay.ts';
import { showPartition } from './partition-assigner.ts';
import { PartitionLinks } from './partition-links.ts';
import type { PartitionParts } from './parts.ts';
import type { RoutedCall } from './routed-call.ts';
import { SpreadClaims } from './spread-claims.ts';

export class SpreadQueue {
  readonly links: PartitionLinks;
  readonly claims: SpreadClaims;
  readonly #parts: PartitionParts;
  readonly #count: number;

  constructor(parts: PartitionParts, route: QueueRoute) {
    this.#parts = parts;
    this.#count = route.set.count;
    this.links = new PartitionLinks(parts, route);
    this.claims = new SpreadClaims(parts, this.links);
  }

  /** The message must be valid. */
  async run(call: RoutedCall): Promise<RelayAnswer> {
    const request = { do: call.message.do, with: call.message.with ?? {} } as QueueRequest;
    const { links, claims } = this;
    if (request.do === 'stats') return this.#describe(call);
    if (this.#count === 1) {
      const waitMs = 'waitMs' in request.with ? { waitMs: this.#findWaitMs(call, request.with.waitMs) } : {};
      return links.ask(0, call, { ...request.with, ...waitMs });
    }
    const unsupported = findUnsupportedIn(request);
    if (unsupported !== undefined) {
      return refuse('AMP-2014', `A queue with several partitions does not support ${unsupported}.`, 'with');
    }
    switch (request.do) {
      case 'add':
        return this.#add(call, request.with);
      case 'claim':
        return claims.claim(call, request.with);
      case 'renew':
      case 'checkpoint':
      case 'finish':
      case 'fail':
      case 'release':
        return claims.report(call, request.with);
      case 'results':
        return this.#awaitResults(call, request.with);
      case 'show':
      case 'cancel':
      case 'retry':
      case 'rollback':
      case 'tell':
        return this.#askOwnerOf(call, request.with);
      case 'list':
      case 'clear':
        return this.#page(call, request.with);
      case 'remove': {
        const answers = await links.askAll(call, request.with);
        return findRefused(answers) ?? { items: answers.flatMap(({ items = [] }) => items) };
      }
      case 'schedule':
        return this.#schedule(call, request.with);
      default: {
        // `unschedule` answers true in one partition only.
        const answers = await links.askAll(call, request.with);
        return findRefused(answers) ?? answers.find(({ items }) => items?.[0] === true) ?? answers[0]!;
      }
    }
  }

  #findWaitMs({ sinceMs }: RoutedCall, waitMs = 0): number {
    return Math.max(0, Math.min(waitMs, sinceMs + waitMs - this.#parts.core.clock.nowMs()));
  }

  async #add(call: RoutedCall, said: QueueWith<'add'>): Promise<RelayAnswer> {
    const tasks = said.tasks.map((task, at) => ({ ...task, id: task.id ?? `${call.message.ticket}.${at}` }));
    const groups = [...Map.groupBy(tasks.keys(), (at) => partitionOf(tasks[at]!, this.#count))];
    const answers = await Promise.all(
      groups.map(([index, places]) => this.links.ask(index, call, { tasks: places.map((at) => tasks[at]) })),
    );
    const items: unknown[] = [];
    for (const [group, [, places]] of groups.entries()) {
      for (const [step, item] of (answers[group]!.items ?? []).entries()) items[places[step]!] = item;
    }
    const { refusal } = findRefused(answers) ?? {};
    if (refusal === undefined) return { items };
    const storedCount = items.filter(Boolean).length;
    const partly = ` Other partitions stored ${storedCount} of its ${tasks.length} tasks, so repeat it with the same ids.`;
    return { refusal: { ...refusal, message: `${refusal.message}${storedCount > 0 ? partly : ''}` } };
  }

  /** A task with a key or with locks is not in the partition of its id. */
  async #askOwnerOf(call: RoutedCall, said: { readonly id: string }): Promise<RelayAnswer> {
    const isFound = ({ refusal }: RelayAnswer) => !isCodeNamed(refusal?.code, 'no-such-task');
    const index = this.claims.placeOf(said.id);
    const first = await this.links.ask(index, call, said);
    if (isFound(first)) return first;
    const others = await this.links.askAll(call, said, index);
    return others.find(({ refusal }) => refusal === undefined) ?? others.find(isFound) ?? first;
  }

  async #awaitResults(call: RoutedCall, { ids, waitMs }: QueueWith<'results'>): Promise<RelayAnswer> {
    const ended = new Map<string, TaskEnded>();
    /** For each partition, the tasks that are open there. A full reply may also leave out ended tasks. */
    const open = new Map<number, string[]>();
    const look = async (index: number, some: readonly string[]) => {
      const answer = await this.links.ask(index, call, { ids: some });
      const listed = new Map((answer.items as TaskEnded[] | undefined)?.map((item) => [item.id, item]));
      for (const [id, listedTask] of listed) if (listedTask.state !== 'unknown') ended.set(id, listedTask);
      open.set(index, [...(open.get(index) ?? []), ...some.filter((id) => !listed.has(id))]);
      return answer;
    };
    const listUnknown = () => {
      const found = new Set([...open.values()].flat());
      return ids.filter((id) => !found.has(id) && !ended.has(id));
    };
    const groups = [...Map.groupBy(ids, (id) => this.claims.placeOf(id))];
    const answers = await Promise.all(groups.map((group) => look(...group)));
    const elsewhere = listUnknown();
    if (elsewhere.length > 0) {
      answers.push(...(await Promise.all(this.links.logs.map((_, index) => look(index, elsewhere)))));
    }
    const page = new AnswerPage();
    for (const result of [...ended.values(), ...listUnknown().map((id) => ({ id, state: 'unknown' }))]) {
      if (!page.isFull) page.add(result);
    }
    if (page.items.length > 0) return { items: page.items };
    const leftMs = this.#findWaitMs(call, waitMs);
    const polls = [...open].filter(([, some]) => some.length > 0 && leftMs > 0);
    if (polls.length === 0 || findRefused(answers)) return findRefused(answers) ?? { items: [] };
    return Promise.race(
      polls.map(([index, some]) => this.links.ask(index, call, { ids: some, waitMs: leftMs })),
    );
  }

  /** Pages through one partition after the other. */
  async #page(call: RoutedCall, { state, after }: QueueWith<'list'>): Promise<RelayAnswer> {
    const { logs } = this.links;
    const [log, cursor] = after?.split(cursorSeparator) ?? [logs[0]];
    const index = logs.indexOf(log!);
    if (index < 0) return outdatedCursor;
    const answer = await this.links.ask(index, call, { state, after: cursor || undefined });
    if (answer.refusal !== undefined) return answer;
    return {
      ...answer,
      next: answer.next === undefined ? logs[index + 1] : `${log}${cursorSeparator}${answer.next}`,
    };
  }

  /** An earlier schedule of this name is in another partition if its key was different. */
  async #schedule(call: RoutedCall, said: QueueWith<'schedule'>): Promise<RelayAnswer> {
    const index = partitionOf({ id: said.name, key: said.task.key }, this.#count);
    const answer = await this.links.ask(index, call, said);
    if (answer.refusal !== undefined) return answer;
    const removal = { ...call, message: { ...call.message, do: 'unschedule' } };
    return findRefused(await this.links.askAll(removal, { name: said.name }, index)) ?? answer;
  }

  async #describe(call: RoutedCall): Promise<RelayAnswer> {
    const answers = await this.links.askAll(call, {});
    const refused = findRefused(answers);
    if (refused !== undefined) return refused;
    const { queue, partitions } = this.links.route;
    const parts = answers.map(({ items }) => items![0] as QueueStats);
    const shown = parts.map((stats, index) => showPartition(partitions[index], stats));
    return { items: [{ ...addStats(queue, parts), partitions: shown }] };
  }
}

/** Prefers a refusal that makes the client repeat the request, because the outcome in that partition is unknown. */
function findRefused(answers: readonly RelayAnswer[]): RelayAnswer | undefined {
  const refused = answers.filter(({ refusal }) => refusal !== undefined);
  return refused.find(({ refusal }) => /^AMP-200[17]$/.test(refusal!.code)) ?? refused[0];
}

function findUnsupportedIn(request: QueueRequest): string | undefined {
  if (request.do === 'claim') {
    return (request.with.id ?? request.with.stage) === undefined ? undefined : 'a claim with `id` or `stage`';
  }
  const tasks =
    request.do === 'add' || request.do === 'release' || request.do === 'fail' ? request.with.tasks : [];
  const need = tasks.map(findUnsupported).find(Boolean);
  return need && `a task with ${need}`;
}
