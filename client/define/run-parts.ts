/** Has a coalition run several skills as its parts. */
import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { teamSkillsMax } from '../../protocol/coalition/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeSilence } from '../../protocol/liveness.ts';
import { describeMissing } from '../connection/index.ts';
import { type Coalition, type CoalitionEvent, findStandIns, formCoalition } from '../work/index.ts';
import { toContent } from './call-by-mail.ts';
import { type Caller, readOutput, timeoutMsDefault } from './call-skills.ts';
import { isIdempotent, tagOf } from './define-skill.ts';
import { checkOptions, fail, milliseconds } from './options.ts';
import { readSurely } from './reconnect.ts';
import type { Recording } from './recorded-methods.ts';
import { parse } from './schema.ts';
import type { Part } from './types.ts';

/** Longer than an invitation waits for its answer. */
const substituteMs = 4_000;
const teamSizeMax = 16;

export interface PartsInit {
  readonly goal: string;
  readonly parts: Readonly<Record<string, Part>>;
  readonly timeoutMs?: number;
}

interface DoneParts {
  readonly results: Record<string, unknown>;
  readonly workers: Record<string, string>;
}

export const partsRecording: Recording<[PartsInit], DoneParts> = {
  input(init) {
    const parts = Object.entries(init?.parts ?? {}).map(([key, part]) => [
      key,
      { skill: part?.skill?.name, input: part?.input },
    ]);
    return { goal: init?.goal, parts: Object.fromEntries(parts) };
  },
  name: (init) => init?.goal,
  summarize: ({ workers }) =>
    Object.entries(workers)
      .map(([key, name]) => `${key}: ${name}`)
      .join(', '),
};

/** Parses the outputs after they are recorded, because a schema may turn them into values that cannot be stored. */
export async function readParts({ parts }: PartsInit, { results, workers }: DoneParts): Promise<DoneParts> {
  for (const [key, { skill }] of Object.entries(parts))
    results[key] = await readOutput(skill, workers[key]!, results[key]);
  return { results, workers };
}

export async function runParts(
  { agent, directory, signal }: Caller,
  init: PartsInit,
  warn: (text: string) => void,
) {
  const part = z.custom(
    (value) => 'skill' in Object(value) && 'input' in Object(value),
    'expected skill.with(input)',
  );
  checkOptions('formCoalition', init, {
    goal: z.string().min(1),
    parts: z.record(z.string().max(100), part, 'expected { key: skill.with(input) }'),
    timeoutMs: milliseconds.optional(),
  });
  const partCount = Object.keys(init.parts).length;
  if (partCount === 0) fail('A coalition needs at least one part.');
  if (partCount > teamSkillsMax)
    fail(`A coalition has at most ${teamSkillsMax} \`parts\`, not ${partCount}.`);
  const { goal, timeoutMs = timeoutMsDefault } = init;
  const endsAt = Date.now() + timeoutMs;
  const parts = Object.entries(init.parts).map(([key, { skill, input }]) => {
    return { key, skill, input, label: `${skill.description} (${key}) [${tagOf(skill.name)}]` };
  });
  for (const { skill, input } of parts) await parse(`The input of ${skill.name}`, skill.input, input);
  const contents = await Promise.all(
    parts.map(({ skill, input }) => toContent(agent, `The input of ${skill.name}`, input, false)),
  );
  const skills = new Map(parts.map(({ skill }) => [skill.name, skill]));
  const searches = new Map([...skills].map(([name, skill]) => [name, directory.bySkill(skill)]));
  const byPart = await Promise.all(parts.map(({ skill }) => searches.get(skill.name)!));
  const cut = byPart.some(({ isCut }) => isCut)
    ? ['the search returned only some of the agents with these skills']
    : [];
  for (const [at, { key }] of parts.entries())
    if (byPart[at]!.length > 1 && byPart[at]!.some(({ name }) => name === key))
      fail(
        `The part "${key}" has an agent's name, but any bidder may get it. Rename it, or use \`call\` with \`to\`.`,
      );
  const able = byPart.flat();
  const names = new Map(able.map(({ did, name }) => [did, name]));
  const standIns = await readSurely(agent, signal, () => findStandIns(agent, able));
  for (const [did, first] of standIns) names.set(did, names.get(first)!);
  const reasons = new Set<string>();
  /** By member: a clause that names its silent machine. */
  const silent = new Map<Did, string>();
  /** By part: the member that has started it. */
  const holders = new Map<string, Did>();
  let team: Coalition | undefined;
  let absent: readonly string[] = [];
  let giveUp: ReturnType<typeof setTimeout> | undefined;
  const dissolve = () => team?.dissolve();
  const stopListening = agent.on('message', (message) => {
    const name = names.get(message.from as Did);
    if (message.type !== 'failure' || name === undefined) return;
    if (message.space === undefined) reasons.add(`${name}: ${message.reason}`);
    // The coordinator asks for a substitute. Without one, the team would wait until its time is up.
    else if (message.space === team?.id && reasons.size > 0) giveUp ??= setTimeout(dissolve, substituteMs);
  });
  function onEvent(event: CoalitionEvent): void {
    if (event.kind === 'awarded') holders.set(event.skill, event.agent);
    if (event.kind !== 'invited' && event.kind !== 'joined') return;
    clearTimeout(giveUp);
    giveUp = undefined;
  }
  signal.throwIfAborted();
  signal.addEventListener('abort', dissolve);
  const { results } = await formCoalition(agent, {
    goal,
    skills: parts.map(({ label }, at) => ({ skill: label, content: contents[at]! })),
    to: [...names.keys()],
    standIns,
    // Leaves seats for substitutes.
    sizeMax: Math.min(teamSizeMax, names.size),
    isSpread: true,
    itemMs: timeoutMs,
    endMs: Math.max(1, endsAt - Date.now()),
    replaceWhen: parts.every(({ skill }) => isIdempotent(skill)) ? 'suspect' : 'lost',
    onEvent,
    onLiveness(event) {
      if (event.verdict === 'alive') silent.delete(event.agent);
      else silent.set(event.agent, `${names.get(event.agent)}: ${describeSilence(event)}`);
    },
  })
    .then((formed) => {
      team = formed;
      if (signal.aborted) dissolve();
      absent = [...(formed.missing ?? []).map(describeMissing), ...cut];
      return formed.ended;
    })
    .finally(() => {
      stopListening();
      clearTimeout(giveUp);
      signal.removeEventListener('abort', dissolve);
    });
  const missing = parts.filter(({ label }) => results.get(label)?.complete !== true).map(({ key }) => key);
  if (missing.length > 0) {
    const started = parts.flatMap(({ key, label }) => {
      const name = missing.includes(key) ? names.get(holders.get(label)!) : undefined;
      return name === undefined || reasons.size > 0
        ? []
        : `${name} started ${key}, and did not finish it in time`;
    });
    const why =
      [...reasons, ...started, ...silent.values(), ...absent].join('; ') ||
      'a part got no bid, or the time is up';
    throw new AmpError('AMP-1407', `The coalition did not finish ${missing.join(', ')} (${why}).`, {
      missing,
    });
  }
  for (const reason of reasons) warn(`A part of "${goal}" failed, and another bidder did it (${reason}).`);
  if (absent.length > 0) warn(`Not all agents bid for "${goal}": ${absent.join('; ')}.`);
  const done: DoneParts = { results: {}, workers: {} };
  for (const { key, label } of parts) {
    const { from, content } = results.get(label)!;
    done.workers[key] = names.get(from) ?? from;
    done.results[key] = content;
  }
  return done;
}
