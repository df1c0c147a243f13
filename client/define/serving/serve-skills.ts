/** The worker's side of skills: bidding, offering, and taking them as calls and as tasks. */

import type { MessageId } from '../../../protocol/brand.ts';
import { nothing } from '../../../protocol/budget/amount.ts';
import { callLimits, callMark, originOf } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { jobMessage } from '../../../protocol/job/messages.ts';
import { isSourceSkill } from '../../../protocol/sources/index.ts';
import { CallRefusal, describeError, type IncomingCall, ReportedError } from '../../calls/index.ts';
import {
  type DeliveredOf,
  discoverAll,
  makeId,
  reasonOf,
  sendOrReport,
  type TeamContent,
} from '../../connection/index.ts';
import { type ServeWorkInit, serveWork, type Work, type WorkHandler } from '../../patterns/index.ts';
import { KeptCalls } from '../../thinking/index.ts';
import { toolRequestMark, toolsSkill } from '../../tools/index.ts';
import { fitMin, isNamedIn, offerPlainly, plainConfidence, TaskAccount } from '../../work/index.ts';
import { createConsider } from '../auction/consider-call.ts';
import { createMakeBids } from '../auction/make-bids.ts';
import { createPartRunner } from '../auction/part-work.ts';
import { serveBids } from '../auction/serve-bids.ts';
import { fromContent, toContent } from '../calling/call-by-mail.ts';
import { type ServeStatesInit, serveStates } from '../keyed/serve-states.ts';
import { mustBeNamed, readLabel, tagOf, takesQuestions } from '../skills/define-skill.ts';
import { parse, toJsonSchema } from '../skills/schema.ts';
import { serveSkillTools } from '../skills/skill-tools.ts';
import type { AgentDefinition, Self } from '../types.ts';
import {
  createSkillRunner,
  openPlaces,
  type SkillRequest,
  type SkillRunner,
  type SkillRunnerInit,
  workDefaults,
} from './run-skill.ts';

export interface ServeSkillsInit extends SkillRunnerInit, ServeStatesInit {
  /** Set by `serveAsSkill`. All tasks by mail go to the only skill, and the agent may serve other calls itself. */
  readonly worker?: Omit<WorkHandler, 'work'> & Pick<ServeWorkInit, 'store' | 'concurrencyMax'>;
}

export function serveSkills(
  { skills: handlers = [], onBid, concurrency }: AgentDefinition,
  self: Self,
  init: ServeSkillsInit,
) {
  const { agent } = self;
  const { note, hint, worker } = init;
  const shared = concurrency === undefined ? undefined : openPlaces(self.name, concurrency, true, hint);
  const skills = handlers.map((handler) => createSkillRunner(handler, self, init, shared));
  const named = (name: string | undefined) => skills.find(({ skill }) => skill.name === name);
  const names = skills.map(({ skill }) => skill.name);
  const has = `It has ${names.join(', ') || 'no skills'}`;
  const describeMissing = (name: string) =>
    `${self.name} has no skill ${name}.${suggest(name, names)} ${has}`;
  const stateless = skills.filter(({ skill }) => skill.state === undefined && !isSourceSkill(skill.name));
  const isOpen = ({ skill }: SkillRunner) => !mustBeNamed(skill);
  const serveTool = serveSkillTools(agent, stateless);
  const stopStates = serveStates(skills, self, init);
  const makeBids = createMakeBids(self, onBid, init);
  const bidding = serveBids(agent, { findRunner, makeBids, note });
  const runPart = createPartRunner(agent);

  for (const { skill } of skills) {
    if (skill.input !== undefined && toJsonSchema(skill.input) === undefined) {
      hint(
        `The input of ${skill.name} has no JSON Schema, so LLMs see no parameters and typos go unnoticed. Use a library with Standard JSON Schema.`,
      );
    }
  }

  /** The own skill that a label names, or that is nearest to it in meaning. */
  async function match(
    label: string,
    among = stateless.filter(isOpen),
    similarityMin = fitMin,
  ): Promise<SkillRunner | undefined> {
    const name = readLabel(label);
    if (name !== undefined || named(label) !== undefined) return named(name ?? label);
    if (among.length === 0 || label.trim() === '') return undefined;
    const text = label.slice(0, 500).toWellFormed();
    const [found] = await discoverAll(agent, [text], { similarityMin, among: [agent.did] });
    const own = found?.hits.map(({ capability }) => named(capability));
    return own?.find((runner) => runner !== undefined && among.includes(runner));
  }

  /** A requester without a library may name no skill, so the content decides. */
  async function choose(label: string | undefined, content: unknown): Promise<SkillRunner> {
    const name = label && readLabel(label);
    const labelled = label === undefined ? undefined : await match(label);
    if (labelled !== undefined) return labelled;
    if (name) throw new Error(describeMissing(name));
    const chosen = await chooseByContent(content);
    const text = readTaskText(content);
    const open = isOpen(chosen) ? chosen : text !== undefined && (await match(text));
    if (open) return open;
    throw new Error(`its skill ${chosen.skill.name} must be named`);
  }

  async function chooseByContent(content: unknown): Promise<SkillRunner> {
    if (skills.length === 1) return skills[0]!;
    const fitting: SkillRunner[] = [];
    const isText = typeof content === 'string';
    const takesText = ({ skill }: SkillRunner) => skill.input === undefined;
    for (const runner of skills.filter((candidate) => takesText(candidate) === isText)) {
      await parse('', runner.skill.input, content).then(
        () => fitting.push(runner),
        () => undefined,
      );
    }
    const text = readTaskText(content);
    const goesByText = text !== undefined && (isText || fitting.length === 0);
    if (goesByText && !isText) fitting.push(...stateless.filter(takesText));

    const chosen =
      fitting.length > 1 && goesByText ? await match(text, fitting, 0) : fitting.length === 1 && fitting[0];
    if (chosen) return chosen;
    throw new Error(`the task fits ${fitting.length} skills of ${self.name}, and names none. ${has}`);
  }

  function findRunner(skill: string): SkillRunner {
    const runner = named(skill);
    if (runner === undefined) throw new CallRefusal('no-skill', describeMissing(skill));
    return runner;
  }

  function takeCall(call: IncomingCall): Promise<unknown> {
    const { skill, from, name, value, signal, deadlineAt } = call;
    const account = new TaskAccount(agent, { outer: call.terms.account });
    const work: Work = {
      ...workDefaults,
      spend: (amount) => void account.spend({ ...nothing, ...amount }),
      id: makeId(),
      from,
      content: value as TeamContent,
      skills: [`[${tagOf(skill)}]`],
      signal,
      deadlineAt,
      handOn: (to, { content = work.content } = {}) =>
        agent.calls.call(
          {
            ...call,
            part: undefined,
            value: content,
            timeoutMs: deadlineAt - Date.now(),
            traceparent: call.trace,
          },
          { replicas: () => [{ did: to }] },
        ) as never,
    };
    if (skill === toolsSkill) {
      return serveTool({
        ...call,
        work,
        onWaiting: (message) => call.emit?.({ message }).catch(() => undefined),
      });
    }
    // Another part of the program may take the mesh's own requests as mail.
    if (skill.startsWith('amp:')) {
      throw new CallRefusal('unsupported', 'it takes this call only as an `award`');
    }
    note(`← ${name} call ${skill}`, { caller: name });
    const runner = findRunner(skill);
    const running = call.part?.award
      ? takePart(call, runner, work)
      : runner.run({ ...call, work, isCall: true });
    return call.terms.account === undefined ? running : running.finally(() => account.close());
  }

  function takePart(call: IncomingCall, runner: SkillRunner, base: Work): Promise<unknown> {
    const { coalition, award, overtimeMs = 0 } = call.part!;
    const { task, label, fencing, refusal } = award!;
    const deadlineAt = call.deadlineAt - overtimeMs;
    const part = { ...base, id: task as MessageId, fencing, refusal, deadlineAt, skills: [label] };
    const takePlace = () => bidding.takePlace(call, runner);

    return runPart({ ...call, coalition }, runner, part, (work, prepare) =>
      runner.run({ ...call, work, takePlace, prepare }),
    );
  }

  async function takeTask(work: Work): Promise<TeamContent> {
    const { from, content, signal, deadlineAt = Infinity, admission } = work;
    const [label] = work.skills;
    const { award, facts, terms } = work.mail!;
    const { name = from, ext } = award;
    const { checked, chooser, credential, trace, coalition } = facts;
    const head = {
      from,
      name,
      signal,
      deadlineAt,
      work,
      // Only a call by the skill's name can need an approval.
      chooser: worker && checked !== true ? undefined : chooser,
      credential,
      trace,
      terms,
      emit: undefined,
    };
    const toolRequest = typeof content === 'string' ? undefined : content[toolRequestMark];
    if (typeof toolRequest === 'string' && worker === undefined) {
      return JSON.stringify(
        await serveTool({
          ...head,
          value: JSON.parse(toolRequest),
          onWaiting: (message) => work.partial({ message }),
        }),
      );
    }
    const { value } = await fromContent(agent, content, from);
    const runner = worker ? skills[0]! : await choose(label, value);
    // A task on the raw protocol has no mark, and names its skill in the label.
    const isTyped =
      ext?.[callMark] === undefined &&
      readLabel(label ?? '') !== undefined &&
      (runner.skill.input !== undefined || typeof value === 'string');
    const request: SkillRequest = {
      ...head,
      value,
      checked: checked === true || isTyped,
      moveScope: admission?.moveScope,
      setQueued: admission?.setQueued,
      messageTrace: award.trace,
    };
    const what = `The output of ${runner.skill.name}`;
    try {
      const output = await (coalition === undefined
        ? runner.run(request)
        : runPart({ coalition, from }, runner, work, (own, prepare) =>
            runner.run({ ...request, work: own, prepare }),
          ));
      return await toContent(
        agent,
        what,
        checked !== true && Array.isArray(output) ? { items: output } : output,
        checked === true,
      );
    } catch (error) {
      // Another replica may take it, so it is declined and has not failed.
      if (error instanceof CallRefusal && ['moved', 'overloaded'].includes(error.kind)) {
        admission?.refuse(error);
      }
      const data = error instanceof ReportedError ? error.data : undefined;
      // The message `failure` has only a text, and counts against this agent.
      if (checked !== true || (data === undefined && originOf(error) !== 'budget')) throw error;
      // Data that cannot be sent must not hide the error.
      const described = describeError(error);
      return toContent(agent, what, data, true, described).catch(() =>
        toContent(agent, what, undefined, true, described),
      );
    }
  }

  const keptCalls = KeptCalls.of(agent);
  const endings = [
    bidding.stop,
    ...skills.map(({ overflow }) => overflow.stop),
    agent.calls.serve(worker ? names[0]! : '*', (call) => keptCalls.take(call, takeCall), true),
  ];
  const service = serveWork(
    agent,
    {
      consider: createConsider(self, { match, makeBids }),
      ...worker,
      work: (work) =>
        takeTask(work).catch((error: unknown) => {
          // Only the reason is sent. The caller adds its own error code and advice.
          throw new Error(reasonOf(error instanceof AmpError ? error.what : error).replace(/\.$/, ''), {
            cause: error,
          });
        }),
    },
    // Each skill has its own limits and counts.
    { concurrencyMax: callLimits.openMax / 8, ...worker, isDefined: true },
  );

  return {
    isIdle: () => skills.every(({ limiter, concurrency }) => limiter.describe().freeCount === concurrency),
    drain(drainMs = Infinity, isRetiring = false) {
      for (const { overflow } of skills) overflow.drain(drainMs);
      const tasks = isRetiring ? service.retire() : service.drain();
      return Promise.all([agent.calls.drain(), bidding.drain(), tasks, stopStates(false)]);
    },
    stop(): void {
      keptCalls.abort();
      agent.calls.abort();
      service.stop();
      void stopStates(true);
      for (const end of endings) end();
    },
    /** The default offer for a broadcast. */
    async offerFor(text: string) {
      const own = await match(text);
      return own && { offer: own.skill.description, confidence: plainConfidence };
    },
    /** Offers for a question of `ask`, if the nearest skill takes text and may run. */
    async answerAsk(asked: DeliveredOf<'broadcast'>): Promise<void> {
      const hasText = stateless.some(({ skill }) => skill.input === undefined);
      const first = hasText ? await match(asked.query, stateless, 0) : stateless[0];
      const isNamed = isNamedIn(agent, asked);
      const allowed = stateless.filter((runner) => (isNamed ? isOpen(runner) : takesQuestions(runner.skill)));
      // If the nearest skill may not run, another one takes the question only if it fits too.
      const fitting =
        first === undefined || allowed.includes(first)
          ? first
          : ((await match(asked.query, allowed)) ?? first);
      const nearest = fitting ?? allowed.find(({ skill }) => skill.input === undefined) ?? stateless[0];
      if (nearest === undefined) return;

      const isNamedOnly = !allowed.includes(nearest);
      if (!isNamedOnly && nearest.skill.input === undefined) {
        return void (await offerPlainly(agent, asked, fitMin, { skill: nearest.skill.name }));
      }
      if (!isNamed) return;
      const { id, thread = id, from: to } = asked;
      const trouble = `its skill ${isNamedOnly ? 'must be named' : 'takes typed input'}, so use "ampmesh call ${self.name}/${nearest.skill.name}".`;
      await sendOrReport(agent, {
        ...jobMessage(id, { judging: { forMs: 0, trouble } }),
        to,
        parent: id,
        thread,
      });
    },
  };
}

/** A workflow sends its task with the values so far, as `{ task, given }`. A skill that takes text gets that as JSON. */
function readTaskText(content: unknown): string | undefined {
  const text = typeof content === 'string' ? content : fieldsOf(content).task;
  return typeof text === 'string' ? text : undefined;
}
