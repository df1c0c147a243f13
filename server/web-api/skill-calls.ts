/** The calls that a person makes with a skill's form. They run on the node, so that they outlast a change of page. */
import * as z from 'zod';
import { encodeValue } from '../../client/calls/index.ts';
import { type AgentKey, makeId, reasonOf, within } from '../../client/connection/index.ts';
import { openUntypedCaller, type UntypedCaller } from '../../client/define/index.ts';
import { userForm } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Delegate } from '../callers/delegate.ts';
import type { SkillCall } from './browser/api-types.ts';
import { applyRunEvent } from './nested-runs.ts';
import { openQuestions } from './open-questions.ts';

export const skillCallSchema = z.discriminatedUnion('act', [
  z.object({
    act: z.literal('call'),
    skill: z.string(),
    input: z.unknown(),
    to: z.string().optional(),
    key: z.string().optional(),
    user: userForm.optional(),
    timeoutMs: z.int().positive().optional(),
  }),
  z.object({ act: z.literal('reply'), call: z.string(), question: z.string(), text: z.string().max(16_000) }),
  z.object({ act: z.literal('stop'), call: z.string() }),
]);
export type SkillCallAct = z.infer<typeof skillCallSchema>;

interface OpenCall {
  shown: SkillCall;
  readonly stop: AbortController;
  reply(question: string, text: string): void;
}

/** The node holds their outputs in memory. */
const keptMax = { running: 64, ended: 8, items: 1_000 } as const;
/** A quick call has ended before the page first asks for it. */
const firstWaitMs = 250;

export type SkillCalls = ReturnType<typeof openSkillCalls>;

export function openSkillCalls(delegate: Delegate, ownerKey: () => Promise<AgentKey>) {
  const calls = new Map<string, OpenCall>();
  const isRunning = ({ shown }: OpenCall) => shown.state === 'running';
  let caller: UntypedCaller | undefined;

  async function connect(): Promise<UntypedCaller> {
    const agent = await delegate.agent();
    const sharedKey = await ownerKey();
    if (caller?.agent !== agent) caller = openUntypedCaller(agent, { sharedKey, hint: delegate.onProblem });
    return caller;
  }

  function find(id: string): OpenCall {
    const call = calls.get(id);
    if (call === undefined) {
      throw new AmpError(
        'AMP-2502',
        `This call is no longer shown. The node keeps your latest ${keptMax.ended} results, until it restarts.`,
      );
    }
    return call;
  }

  function makeRoom(): void {
    const { running = [], ended = [] } = Object.groupBy(calls.values(), (call) =>
      isRunning(call) ? 'running' : 'ended',
    );
    if (running.length >= keptMax.running) {
      throw new AmpError(
        'AMP-1203',
        `You have ${keptMax.running} running calls. Answer or stop one in the Inbox.`,
      );
    }
    for (const { shown } of ended.slice(0, 1 - keptMax.ended)) calls.delete(shown.id);
  }

  async function start({ act: _, skill: name, input, ...options }: SkillCallAct & { act: 'call' }) {
    const skillCaller = await connect();
    const skill = await skillCaller.find(name);
    makeRoom();

    const id = makeId();
    const update = (change: Partial<SkillCall>) => {
      call.shown = { ...call.shown, ...change };
    };
    const { onQuestion, reply } = openQuestions(update);
    const call: OpenCall = {
      shown: {
        id,
        skill: name,
        input,
        state: 'running',
        atMs: Date.now(),
        runs: [],
        items: [],
        itemCount: 0,
      },
      stop: new AbortController(),
      reply,
    };
    calls.set(id, call);

    async function onItem(item: unknown): Promise<void> {
      const { items, itemCount } = call.shown;
      const added = itemCount < keptMax.items ? [await toJson(item)] : [];
      update({ items: [...items, ...added], itemCount: itemCount + 1 });
    }

    const output = skillCaller.call(
      skill,
      input,
      {
        ...(options as object),
        signal: call.stop.signal,
        onQuestion,
        // Stopping fails every handler that works for the call.
        onEvent: (event) =>
          call.stop.signal.aborted || update({ runs: applyRunEvent(call.shown.runs, event) }),
        onUsage: (usage) => update({ usage }),
        onRestart: () => update({ items: [], itemCount: 0 }),
        ...(skill.state && {
          onWaiting: ({ approvals }) => update({ approvals: approvals.map((approval) => approval.id) }),
        }),
      },
      { onItem: skill.stream ? onItem : undefined, onAccepted: (run) => update({ run }) },
    );
    const ended = output
      .then(async (value) => ({ state: 'done' as const, output: await toJson(value) }))
      .catch((error: unknown) =>
        call.stop.signal.aborted ? { state: 'stopped' as const } : describeFailure(error),
      )
      .then((end) => update({ ...end, tookMs: Date.now() - call.shown.atMs }));

    await within(ended, firstWaitMs);
    return { id };
  }

  return {
    describe: async (name: string) => (await connect()).find(name),
    show: (id: string) => find(id).shown,
    perform(wanted: SkillCallAct): unknown {
      if (wanted.act === 'call') return start(wanted);
      const call = find(wanted.call);
      return wanted.act === 'stop' ? call.stop.abort() : call.reply(wanted.question, wanted.text);
    },
    listRunning: () => [...calls.values()].filter(isRunning).map(({ shown }) => shown),
    isBusy: () => calls.values().some(isRunning),
  };
}

/** Bytes become base64, and dates ISO 8601. */
async function toJson(value: unknown): Promise<unknown> {
  return (await encodeValue('The output', value)).value;
}

/** The advice of an error is for programs and the terminal. */
function describeFailure(error: unknown): Partial<SkillCall> {
  if (!(error instanceof AmpError)) return { state: 'failed', error: reasonOf(error) };
  return { state: 'failed', error: error.what };
}
