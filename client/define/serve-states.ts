/** The worker's side of calls with a key. The state arrives with each call, so an idle key costs the agent nothing. */

import type { Did, MessageId } from '../../protocol/brand.ts';
import type { KeyedHead } from '../../protocol/calls/index.ts';
import { environmentOf, qualify } from '../../protocol/environment.ts';
import { stateQueuePrefix } from '../../protocol/queue/requests.ts';
import { CallRefusal, describeError, type Place, ReportedError } from '../calls/index.ts';
import type { AgentKey, TeamContent } from '../connection/index.ts';
import { type QueuedTask, QueueLink, serveQueue } from '../queue/index.ts';
import { fromText, toText } from './call-by-key.ts';
import { fail } from './options.ts';
import { type SkillRunner, workDefaults } from './run-skill.ts';
import type { Self, StateInit } from './types.ts';

export interface ServeStatesInit {
  /** Required if a skill has state. */
  readonly stateKey: AgentKey | undefined;
  readonly note: (line: string) => void;
  readonly hint: (line: string) => void;
  /** Receives the errors that have no caller to report to. */
  readonly onError: (error: unknown) => void;
}

/** How long a call that this agent cannot run waits before another agent, or this one, claims it again. */
const givenBackMs = 200;

/** Starts one queue worker for each state of the skills. */
export function serveStates(skills: readonly SkillRunner[], { agent }: Self, init: ServeStatesInit) {
  const { stateKey: owner, note, hint, onError } = init;

  async function take(
    own: readonly SkillRunner[],
    task: QueuedTask<string, string>,
    freeDuring: Place['freeDuring'],
  ) {
    const { id, key = '', signal, attempt: fencing, leftMs = Infinity } = task;
    const call = await fromText<KeyedHead>(agent, task.value);
    const runner = own.find(({ skill }) => skill.name === call.skill) ?? task.giveBack(givenBackMs);
    const { name, initial = {} } = runner.skill.state as StateInit;
    const what = `The state ${name}`;
    const read = async (text?: string) => Object(text && (await fromText(agent, text)).value);
    // Stored fields that this version does not know stay in the state, so a rollback loses nothing.
    const state = { ...(await read(await toText(what, initial))), ...(await read(task.state)) };
    const before = await toText(what, state);
    const [from, deadlineAt] = [task.owner as Did, Date.now() + leftMs];
    const work = {
      ...workDefaults,
      ...{
        id: id as MessageId,
        from,
        fencing,
        signal,
        deadlineAt,
        key,
        state,
        content: call.value as TeamContent,
        skills: [],
      },
      handOn: () => fail('A call with a key cannot be handed on.'),
    };
    note(`← ${call.name} call ${call.skill} for ${key}`);
    try {
      const output = await runner.run({
        ...{ from, signal, deadlineAt, work, checked: true, emit: undefined, trace: call.traceparent },
        ...{ name: String(call.name), value: call.value, chooser: call.chooser, credential: call.credential },
        keyed: { held: [...call.held, `${name}/${key}`], freeDuring },
      });
      const reply = await toText(`The output of ${call.skill}`, output, { name: agent.name });
      if (work.state !== undefined && Object.prototype.toString.call(work.state) !== '[object Object]')
        throw new Error('the state must be an object, or `undefined` to delete it');
      const after = work.state && (await toText(what, work.state));
      if (after !== before && runner.skill.readOnly)
        throw new Error('it is read-only, but changed its state');
      if (after !== before) task.state = after;
      return reply;
    } catch (error) {
      if (signal.aborted) throw error;
      if (error instanceof CallRefusal && error.kind === 'overloaded') task.giveBack(givenBackMs);
      const head = { name: agent.name, error: describeError(error) };
      // Data that cannot be sent must not hide the error.
      const data = error instanceof ReportedError ? error.data : undefined;
      return toText('', data, head).catch(() => toText('', undefined, head));
    }
  }

  const stateful = skills.filter(({ skill }) => skill.state !== undefined);
  const workers = [...Map.groupBy(stateful, ({ skill }) => skill.state!.name)].map(([name, own]) => {
    const link = new QueueLink(
      agent,
      `${stateQueuePrefix}${qualify('state', name, environmentOf(agent.name))}`,
      { owner, onWarning: hint },
    );
    const worker: ReturnType<typeof serveQueue> = serveQueue<string, string>(
      link,
      (task) => take(own, task, worker.freeDuring),
      { concurrency: Math.max(...own.map(({ concurrency }) => concurrency)) },
    );
    worker.ended.catch(onError);
    return worker;
  });
  return (giveBack: boolean) => Promise.allSettled(workers.map((worker) => worker.stop({ giveBack })));
}
