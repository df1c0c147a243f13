/** Runs one attempt at a call with a key: loads its state and steps, runs the handler, and ends or suspends the call. */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import type { KeyedHead } from '../../../protocol/calls/index.ts';
import type { TaskPayload } from '../../../protocol/queue/requests.ts';
import { hasSteps } from '../../../protocol/queue/task-record.ts';
import { CallRefusal, describeError, type Place, ReportedError } from '../../calls/index.ts';
import type { Agent, AgentKey, TeamContent } from '../../connection/index.ts';
import type { KeyedTask, QueueLink } from '../../queue/index.ts';
import { fail } from '../options.ts';
import { isFailure, type SkillRunner, workDefaults } from '../run-skill.ts';
import { Journal, type JournalInit, Suspension } from './journal.ts';
import { LiveWriter } from './live-items.ts';
import { NewerState, readState, writeState } from './stored-state.ts';
import { fromText, isUnsupported, toText } from './texts.ts';

export interface KeyedRunnerInit {
  /** Required if a skill has state. */
  readonly stateKey: AgentKey | undefined;
  readonly note: (line: string) => void;
  readonly hint: (line: string) => void;
  readonly isOnTrial?: (() => boolean) | undefined;
}

interface KeyedRunnerParts extends Pick<Place, 'freeDuring'>, Pick<JournalInit, 'holders' | 'isDraining'> {
  readonly agent: Agent;
  readonly link: QueueLink;
  readonly runners: readonly SkillRunner[];
}

type KeyedInput = KeyedHead & { readonly value: unknown };

/** How long a call that this agent cannot run waits before another agent, or this one, claims it again. */
const givenBackMs = 200;
/** How long other replicas have to take a call that this one has failed at, before the caller gets that failure. */
const passOnMs = 10_000;
const passedOnMax = 10_000;

export function createKeyedRunner(
  { agent, link, runners, freeDuring, holders, isDraining }: KeyedRunnerParts,
  init: KeyedRunnerInit,
) {
  const { stateKey, note, hint } = init;
  const passedOn = new Map<string, { readonly reply: string; readonly untilAt: number }>();

  async function take(task: KeyedTask): Promise<string> {
    const passed = passedOn.get(task.id);
    // Another replica that has taken the call may have suspended it since.
    if (passed !== undefined && Date.now() < passed.untilAt + passOnMs)
      return Date.now() < passed.untilAt ? task.giveBack(givenBackMs) : passed.reply;

    const call = await fromText<KeyedHead>(agent, task.value);
    const runner = runners.find(({ skill }) => skill.name === call.skill) ?? task.giveBack(givenBackMs);
    const records = hasSteps({ progress: task.lastProgress }) ? await loadSteps(task) : new Map();
    const isOnTrial = init.isOnTrial?.() === true;
    const journal = new Journal({
      link,
      holders,
      isDraining,
      agent,
      task,
      stateKey,
      records,
      hint,
      isOnTrial,
      mayWait: call.mayWait === true,
    });
    const live = runner.skill.live && runner.skill.stream ? new LiveWriter(link, task, hint) : undefined;
    note(`← ${call.name} call ${call.skill} for ${task.key}`);

    try {
      return await runHandler(runner, call, journal, live);
    } catch (error) {
      if (task.signal.aborted) throw error;
      if (error instanceof CallRefusal && error.kind === 'overloaded') task.giveBack(givenBackMs);

      await live?.sending;
      if (error instanceof Suspension) return await journal.flush().then(() => task.suspend(error.terms));

      const reply = await writeFailure(error);
      const mayOthersSucceed = error instanceof NewerState || (isOnTrial && isFailure(error, runner.skill));
      return mayOthersSucceed ? passOn(task, reply) : reply;
    } finally {
      journal.close();
    }
  }

  async function runHandler(
    runner: SkillRunner,
    call: KeyedInput,
    journal: Journal,
    live: LiveWriter | undefined,
  ) {
    const { task } = journal.init;
    const { key = '', signal, attempt: fencing, leftMs = Infinity } = task;
    const declared = runner.skill.state!;
    const countFailure = (error: unknown): never => {
      if (!(error instanceof NewerState)) agent.work.begin('skill', call.skill).fail(error);
      throw error;
    };

    const state = await readState(agent, declared, task.state).catch(countFailure);
    const before = await writeState(declared, state).catch(countFailure);
    const shared = { from: task.owner as Did, signal, deadlineAt: Date.now() + leftMs };
    const work = {
      ...workDefaults,
      ...shared,
      id: task.id as MessageId,
      fencing,
      key,
      state,
      content: call.value as TeamContent,
      skills: [],
      handOn: () => fail('A call with a key cannot be handed on.'),
    };

    const output = await runner.run({
      ...shared,
      work,
      name: String(call.name),
      value: call.value,
      checked: call.checked !== false,
      chooser: call.chooser,
      credential: call.credential,
      trace: call.traceparent,
      tracestate: call.tracestate,
      emit: undefined,
      keyed: {
        held: [...call.held, `${declared.name}/${key}`],
        journal,
        onItem: live && ((item) => live.write(item)),
        freeDuring(wait) {
          // The waits of a suspended handler never end.
          const waiting = wait();
          void freeDuring(() => Promise.allSettled([journal.unlessSuspended(waiting)]));
          return waiting;
        },
      },
    });

    const reply = await toText(`The output of ${call.skill}`, output, { name: agent.name });
    const after = await writeState(declared, work.state).catch(countFailure);
    if (after !== before && runner.skill.readOnly) throw new Error('it is read-only, but changed its state');
    if (after !== before) task.state = after;
    return reply;
  }

  /** A call whose steps cannot be read waits, because it would repeat them. */
  async function loadSteps(task: KeyedTask): Promise<ReadonlyMap<string, string>> {
    const records = new Map<string, string>();

    try {
      for await (const one of link.page<TaskPayload & { step: string }>('steps', {
        id: task.id,
        fencing: task.attempt,
      }))
        records.set(one.step, await link.unpack(one));
      return records;
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      hint(
        'A call with recorded steps waits until the keepers’ leader and its replica’s node run release 0.7.0.',
      );
      return task.giveBack(5 * givenBackMs);
    }
  }

  function writeFailure(error: unknown): Promise<string> {
    const head = { name: agent.name, error: describeError(error) };
    // Data that cannot be sent must not hide the error.
    const data = error instanceof ReportedError ? error.data : undefined;
    return toText('', data, head).catch(() => toText('', undefined, head));
  }

  function passOn(task: KeyedTask, reply: string): never {
    passedOn.set(task.id, { reply, untilAt: Date.now() + Math.min(passOnMs, (task.leftMs ?? Infinity) / 2) });
    if (passedOn.size > passedOnMax) passedOn.delete(passedOn.keys().next().value!);
    return task.giveBack();
  }

  return take;
}
