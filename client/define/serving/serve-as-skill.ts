/**
 * Makes a worker that is not written with `defineAgent`, such as an LLM agent or a command, a defined agent with one text
 * skill. The skill has the agent's name, without its number.
 */
import * as z from 'zod';
import { callMark } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { agentSkillTag } from '../../../protocol/own-marks.ts';
import type { Agent, TeamContent } from '../../connection/index.ts';
import type { ServeWorkInit, Work, WorkHandler } from '../../patterns/index.ts';
import { plainConfidence, truncationNote } from '../../work/index.ts';
import { createSelf } from '../agent/create-self.ts';
import { defineAgent } from '../agent/define-agent.ts';
import { Meter } from '../llm/meter.ts';
import { defineSkill } from '../skills/define-skill.ts';
import { describeSkill } from '../skills/describe-skills.ts';
import type { SkillInit } from '../types.ts';
import { serveSkills } from './serve-skills.ts';

export interface ServeAsSkillInit
  extends Pick<ServeWorkInit, 'store' | 'concurrencyMax'>,
    Pick<SkillInit, 'description' | 'readOnly' | 'idempotent' | 'llm'> {
  /** While this returns true, the agent makes no bids. */
  readonly isPaused?: (() => boolean) | undefined;
  readonly warn: (line: string) => void;
}

/** `count-words-0~staging` has the skill `count-words`. */
export function nameSkillAfter(agentName: string): string {
  const name = agentName
    .split('~')[0]!
    .replace(/-\d+$/, '')
    .replaceAll(/[^\w-]+/g, '-');
  return (/^[a-z]/i.test(name) ? name : `agent-${name}`).slice(0, 48);
}

export function serveAsSkill(agent: Agent, handler: WorkHandler, init: ServeAsSkillInit) {
  const { store, concurrencyMax = 16, isPaused, warn: hint, ...marks } = init;
  const name = nameSkillAfter(agent.name);
  const description = oneLine(init.description, 500).toWellFormed();
  const terms = { ...marks, name, description, concurrency: concurrencyMax };

  // A task by mail may have an object as its result.
  const skill = defineSkill({ ...terms, output: z.unknown() }).handle((text, _, work) =>
    doWork(handler, text, work),
  );
  const onBid = () => (isPaused?.() ? undefined : plainConfidence);
  const definition = defineAgent({ name, skills: [skill], onBid });

  const stopped = new AbortController();
  const quiet = { hint, note: () => undefined };
  const meter = new Meter(agent, { budget: undefined, log: undefined, hint });
  const { self, selfIn } = createSelf(definition, agent, {
    ...quiet,
    meter,
    signal: stopped.signal,
    log: hint,
  });
  const skills = serveSkills(definition, self, {
    ...quiet,
    selfIn,
    stateKey: undefined,
    onError: (error) => hint(String(error)),
    worker: { ...handler, ...(store && { store }), concurrencyMax },
  });

  return {
    /** Makes the skill known, so that other agents can call it by its name. */
    announce(): void {
      agent.announce(describeSkill({ skill: terms, tags: [agentSkillTag] }, environmentOf(agent.name)));
    },
    isIdle: skills.isIdle,
    drain: () => skills.drain(),
    stop(): void {
      skills.stop();
      stopped.abort();
    },
  };
}

/** A call gives and gets a text. A task keeps its content, which may be an object. */
async function doWork(handler: WorkHandler, text: string, work: Work): Promise<TeamContent> {
  const { mail, content } = work;
  const isPacked = typeof content !== 'string' && content?.[callMark] !== undefined;
  const isCall = mail === undefined || mail.facts.checked === true;

  // Hide `space` from the handler, because reading it would make the coalition open a space.
  const own = { content: { value: isCall || isPacked ? text : content }, space: { value: undefined } };
  const result = await handler.work(Object.create(work, own));
  if (isCall && typeof result === 'string' && result.endsWith(truncationNote)) throw describeCutOff(result);
  return isCall && typeof result !== 'string' ? JSON.stringify(result) : result;
}

/** The caller gets the beginning of the answer as `facts.data`. */
function describeCutOff(text: string): AmpError {
  const error = new AmpError('AMP-2704', 'The answer was cut off at a length limit or by its budget.');
  return Object.assign(error, { data: text.slice(0, -truncationNote.length).trimEnd() });
}
