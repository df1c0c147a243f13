/** The requests of workers to a queue with several partitions: claims, and reports about the claimed tasks. */
import { moved, partitionOf } from '../../../../protocol/queue/partitions/index.ts';
import type { QueueWith } from '../../../../protocol/queue/requests.ts';
import type { ReportAnswer, TaskClaimed } from '../../../../protocol/queue/task-record.ts';
import type { RelayAnswer } from '../call-relay.ts';
import { ClaimDealer, type Waiter } from './claim-dealer.ts';
import type { PartitionLinks } from './partition-links.ts';
import type { PartitionParts } from './parts.ts';
import type { RoutedCall } from './routed-call.ts';

type Reports = Pick<QueueWith<'renew'>, 'tasks'> & { readonly claim?: number | undefined };

/** Beyond this, the partition of a task is searched again. */
const placesMax = 100_000;

export class SpreadClaims {
  readonly dealer: ClaimDealer;
  readonly #parts: PartitionParts;
  readonly #links: PartitionLinks;
  /** The partitions of claimed tasks whose id does not lead to them. */
  readonly #places = new Map<string, number>();
  /** The claims on their way, each with a function that gives it up. */
  readonly #running = new Map<() => void, number>();

  constructor(parts: PartitionParts, links: PartitionLinks) {
    this.#parts = parts;
    this.#links = links;
    this.dealer = new ClaimDealer(links.logs.length, (index) => {
      const node = links.findNode(index);
      return node && (node === parts.core.self ? 'local' : 'remote');
    });
  }

  /** The partition that most likely has the task. */
  placeOf(id: string): number {
    return this.#places.get(id) ?? partitionOf({ id }, this.#links.logs.length);
  }

  /** Called when a partition gets another node or none. */
  noteChange(index: number): void {
    for (const [giveUp, asked] of this.#running) {
      if (asked === index && this.#links.findNode(index) === undefined) giveUp();
    }
    this.dealer.hear(index, undefined);
  }

  async claim(call: RoutedCall, { waitMs = 0, ...terms }: QueueWith<'claim'>): Promise<RelayAnswer> {
    const { clock } = this.#parts.core;
    const waiter: Waiter = { call, untilMs: call.sinceMs + waitMs };
    const leave = this.dealer.enter(waiter);
    try {
      const earlier = this.#isKnown(call) ? [] : await this.#findEarlier(call);
      if (earlier.length > 0 || terms.count === 0) return { items: earlier };
      for (let triesLeft = this.#links.logs.length; !waiter.isReplaced && !call.isGone;) {
        if (this.#links.isClosed) return moved;
        const isLate = clock.nowMs() >= waiter.untilMs;
        const chosen = isLate && --triesLeft < 0 ? undefined : this.dealer.pick(agentOf(call), clock.nowMs());
        if (chosen === undefined && isLate) break;
        const answer = chosen && (await this.#claimAt(chosen.index, call, terms));
        if (answer?.refusal !== undefined || answer?.items?.length) return answer;
        if (chosen === undefined) await this.dealer.wait(waiter);
        else chosen.noteEmpty();
      }
      return { items: [] };
    } finally {
      leave();
    }
  }

  async report(call: RoutedCall, { tasks, claim }: Reports): Promise<RelayAnswer> {
    const groups = Map.groupBy(tasks.keys(), (at) => this.placeOf(tasks[at]!.id));
    // A worker is unknown after a refusal. Its retries claim no new tasks, which each refusal would have to release.
    const wantsTasks = claim !== undefined && this.#isKnown(call);
    const earlier = claim === undefined || wantsTasks ? [] : await this.#findEarlier(call);
    const atMs = this.#parts.core.clock.nowMs();
    const chosen = wantsTasks
      ? this.dealer.pick(agentOf(call), atMs, (index) => groups.has(index))
      : undefined;
    if (this.dealer.workers.has(agentOf(call))) this.dealer.workers.set(agentOf(call), atMs);
    const reports: ReportAnswer[] = [];
    const claimed = [...earlier];
    const asked = [...groups].map(async ([index, places]) => {
      const said = {
        tasks: places.map((at) => tasks[at]),
        claim: index === chosen?.index ? claim : undefined,
      };
      const answer = await this.#links.ask(index, call, said);
      const { items = [] } = answer;
      for (const [step, at] of places.entries()) reports[at] = items[step] as ReportAnswer;
      claimed.push(...this.#noteClaimed(index, items.slice(places.length)));
      return answer;
    });
    if (chosen !== undefined && !groups.has(chosen.index)) {
      asked.push(
        this.#claimAt(chosen.index, call, { count: claim }).then(({ items = [] }) => {
          claimed.push(...(items as TaskClaimed[]));
          return {};
        }),
      );
    }
    const failed = (await Promise.all(asked)).find(({ refusal }) => refusal !== undefined);
    const problem = failed ?? (await this.#searchLost(call, tasks, reports));
    if (problem !== undefined) {
      // The worker gets only the refusal. Tasks claimed for it would lose an attempt when their leases expire.
      for (const [index, some] of Map.groupBy(claimed, ({ id }) => this.placeOf(id))) {
        await this.#release(index, call, some);
      }
      return this.#doubt(call, problem);
    }
    if (claimed.length === 0) chosen?.noteEmpty();
    if (call.message.do !== 'renew' && call.message.do !== 'checkpoint') {
      for (const { id } of tasks) {
        if (this.#places.has(id) && !claimed.some((claim) => claim.id === id)) this.#places.delete(id);
      }
    }
    return { items: [...reports, ...claimed] };
  }

  /** A partition calls a task lost if it does not know it, so these reports go to the other partitions too. */
  async #searchLost(call: RoutedCall, tasks: Reports['tasks'], reports: ReportAnswer[]) {
    const lost = [...tasks.keys()].filter((at) => reports[at]!.refused === 'lost');
    if (lost.length === 0) return undefined;
    const answers = await this.#links.askAll(call, { tasks: lost.map((at) => tasks[at]) });
    for (const [index, { items = [] }] of answers.entries()) {
      for (const [step, report] of (items as ReportAnswer[]).entries()) {
        if (report.refused === 'lost') continue;
        reports[lost[step]!] = report;
        this.#places.set(report.id, index);
      }
    }
    const isOpen = lost.some((at) => reports[at]!.refused === 'lost');
    return isOpen ? answers.find(({ refusal }) => refusal !== undefined) : undefined;
  }

  #isKnown(call: RoutedCall): boolean {
    const isKnown = this.dealer.workers.has(agentOf(call));
    this.dealer.workers.set(agentOf(call), this.#parts.core.clock.nowMs());
    return isKnown;
  }

  /** After a failure the worker repeats its ticket, which any partition may have answered already. */
  #doubt(call: RoutedCall, answer: RelayAnswer): RelayAnswer {
    this.dealer.workers.delete(agentOf(call));
    return answer;
  }

  async #findEarlier(call: RoutedCall): Promise<TaskClaimed[]> {
    const served = [...this.#links.logs.keys()].filter((index) => this.#links.findNode(index) !== undefined);
    const answers = await Promise.all(served.map((index) => this.#claimAt(index, call, { count: 0 })));
    return answers.flatMap(({ items = [] }) => items as TaskClaimed[]);
  }

  /** A worker must not wait for a partition that has lost its node, so such a claim ends empty. */
  #claimAt(index: number, call: RoutedCall, terms: QueueWith<'claim'>): Promise<RelayAnswer> {
    const { promise, resolve } = Promise.withResolvers<RelayAnswer>();
    const giveUp = () => {
      this.#running.delete(giveUp);
      resolve({ items: [] });
    };
    this.#running.set(giveUp, index);
    void this.#links.ask(index, call, terms, 'claim').then((answer) => {
      const tasks = this.#noteClaimed(index, answer.items ?? []);
      if (this.#running.delete(giveUp)) resolve(answer.refusal ? this.#doubt(call, answer) : answer);
      else if (tasks.length > 0) void this.#release(index, call, tasks);
    });
    return promise;
  }

  #release(index: number, call: RoutedCall, claimed: readonly TaskClaimed[]): Promise<RelayAnswer> {
    const tasks = claimed.map(({ id, fencing }) => ({ id, fencing }));
    return this.#links.ask(index, { ...call, sinceMs: this.#parts.core.clock.nowMs() }, { tasks }, 'release');
  }

  #noteClaimed(index: number, items: readonly unknown[]): readonly TaskClaimed[] {
    const tasks = items as readonly TaskClaimed[];
    if (this.#places.size > placesMax) this.#places.clear();
    for (const { id } of tasks) if (this.placeOf(id) !== index) this.#places.set(id, index);
    if (tasks.length > 0) this.dealer.wake();
    return tasks;
  }
}

function agentOf({ caller }: RoutedCall): string {
  return caller.attachment.agent;
}
