/** The steps of a drawn program that use its job's user and listener, and the queues and locks that jobs share. */
import { AmpError, defineSkill, type UserQuestion } from 'ampmesh/client';
import { sleep, within } from '../../../client/connection/index.ts';
import type { RequestOptions } from '../../../client/define/request/types.ts';

import { openQueue } from '../../client/requests/rig.ts';
import { type Action, drawnAgentOf, type History, jobOf } from './history.ts';

export const who = { name: 'who', description: 'Names the user', llm: 'hide', idempotent: true } as const;
const whoSkill = defineSkill(who);

/** A job that runs in another request's scope may never end, as when that request is suspended. */
const strayMsMax = 5_000;

type InTurn = (job: () => Promise<string>) => Promise<string>;

export class RequestSteps {
  readonly #history: History;
  /** By kind, and by the signal of the agent. */
  readonly #shared = { queue: new Map<AbortSignal, InTurn>(), lock: new Map<AbortSignal, InTurn>() };

  constructor(history: History) {
    this.#history = history;
  }

  /** Only a job's own requests name its user and its listener. */
  optionsOf({ frame }: Action): RequestOptions {
    const { program, heard } = this.#history;
    if (!program.hasRequests || frame.kind !== 'job') return {};

    const job = frame.id;
    async function onQuestion({ text, signal }: UserQuestion): Promise<string> {
      heard.push({ job, text });
      await sleep(Number(text.split(' ')[2]), signal);
      return job;
    }

    const onEvent: RequestOptions['onEvent'] = (event) => {
      if (event.type === 'TEXT_MESSAGE_CONTENT') heard.push({ job, text: event.delta });
    };
    return { user: job, onQuestion, onEvent };
  }

  async run(action: Action): Promise<string> {
    const { id, step, frame } = action;
    const { self, work } = frame;
    const text = `${jobOf(action)} ${id} ${step.ms ?? 0} .`;

    if (step.op === 'wait') await self.sleep(step.ms!);
    if (step.op === 'who') action.seen = await self.call(whoSkill, id, this.optionsOf(action)).catch(toNone);
    if (step.op === 'ask' && frame.kind !== 'job') action.seen = (await self.askUser(text)) ?? 'none';
    if (step.op === 'show' && work !== undefined) {
      work.partial(text);
      action.shown = text;
    }
    return step.op;
  }

  /** A queue runs a job in the context of an earlier one. A lock keeps the context. */
  async share(action: Action, child: () => Promise<string>): Promise<string> {
    const { step, frame } = action;
    const inner = step.of![0]!.op;
    const isScoped = drawnAgentOf(this.#history, frame)?.isScoped === true;
    // Without a scope, a queue is known to mix up budgets.
    const kind = step.op === 'queue' && (isScoped || inner !== 'llm') ? 'queue' : 'lock';

    const shared = this.#shared[kind];
    const inTurn = shared.get(frame.self.signal) ?? (kind === 'queue' ? openQueue() : openLock());
    shared.set(frame.self.signal, inTurn);
    if (kind === 'lock') return `${step.op}(${await inTurn(child)})`;
    // A thin agent needs no `work.scope`, because each of its calls names the handler that makes it.
    if (isScoped) return `queue(${await inTurn(() => frame.work?.scope?.(child) ?? child())})`;

    action.mayLoseRequest = true;
    await inTurn(() => within(Promise.allSettled([child()]), strayMsMax).then(() => ''));
    return `queue(${inner})`;
  }
}

function openLock(): InTurn {
  let last: Promise<unknown> = Promise.resolve();

  return (job) => {
    const running = last.then(job, job);
    last = running;
    return running;
  };
}

function toNone(error: unknown): string {
  if (error instanceof AmpError && error.code === 'AMP-1212') return 'none';
  throw error;
}
