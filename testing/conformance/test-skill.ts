/** The steps of a test run for one typed skill. The proxy plays the caller's node, so that it controls every frame. */

import { encodeValue } from '../../client/calls/index.ts';
import { sleep } from '../../client/connection/index.ts';
import { callByMail } from '../../client/define/index.ts';
import { checkContent } from '../../node/runtime/reputation/index.ts';
import { callsFeature, callsTag } from '../../protocol/calls/index.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { hasLongInteger } from '../../protocol/json.ts';
import type { Frame } from './agent-proxy.ts';
import { BrokenRule, type RuleId } from './rules.ts';
import { reconnect, type TestRun } from './test-agent.ts';

export interface TestedSkill {
  readonly name: string;
  /** An input that the skill accepts. */
  readonly input: unknown;
  readonly isStream: boolean;
}

/** How long a worker gets to send an item too early. */
const holdMs = 500;

export async function testSkill(run: TestRun, skill: TestedSkill): Promise<void> {
  const { observer, proxy, requester, pass } = run;
  const sent = observer.frames.agent;
  const tag = `skill:${skill.name}`;
  const capability = await observer.expect('S1', `It announced no capability with the tag "${tag}"`, () =>
    sent
      .flatMap((frame) => frame.capabilities ?? frame.capability ?? [])
      .map((capability): Frame => Object(capability))
      .find(({ tags }) => includes(tags, tag)),
  );
  if (!includes(capability.tags, callsTag)) {
    throw new BrokenRule('S1', `The capability lacks the tag "${callsTag}".`);
  }
  if (!sent.some(({ type, features }) => type === 'join' && includes(features, callsFeature))) {
    throw new BrokenRule('S1', `Its \`join\` lacks the feature "${callsFeature}".`);
  }
  pass('S1');

  const route = { to: run.did, from: requester.did, name: 'kit-requester' };
  const list = (type: string, id: string) =>
    sent.filter((message) => message.type === type && message.id === id);
  const ids: string[] = [];
  const { value, types } = await encodeValue('--input', skill.input);

  function call(fields: object = {}): string {
    const id = `kit-${ids.length}`;
    ids.push(id);
    const head = { type: 'call', id, ...route, skill: skill.name, timeoutMs: 10 * observer.timeoutMs };
    proxy.inject({ ...head, value, types, ...(skill.isStream && { window: 1_024 }), ...fields });
    return id;
  }

  async function expectReply(rule: RuleId, id: string, kind?: string): Promise<Frame> {
    const reply = await observer.expect(
      rule,
      `It sent no \`call_reply\` for ${id}`,
      () => list('call_reply', id)[0],
    );
    if (reply.to !== requester.did) throw new BrokenRule(rule, 'The `to` of its reply is not the caller.');
    if (fieldsOf(reply.error).kind !== kind) {
      throw new BrokenRule(
        rule,
        `Its reply must have ${kind ?? 'no'} error, and is ${JSON.stringify(reply)}.`,
      );
    }
    return reply;
  }

  function checkOutput(rule: RuleId, { value, blob }: Frame): void {
    // The check reads an integer as a double.
    if (blob !== undefined || !capability.output || hasLongInteger(JSON.stringify(value ?? null))) return;
    if (checkContent(Object(capability.output), value) === 'broken') {
      throw new BrokenRule(rule, `${JSON.stringify(value)} does not match its \`output\` schema.`);
    }
  }

  for (const id of [call(), call()]) {
    const reply = await expectReply('S2', id);
    if (!skill.isStream) checkOutput('S2', reply);
  }
  await expectReply('S3', call({ skill: 'kit-absent' }), 'no-skill');
  if (capability.input && checkContent(Object(capability.input), 7) === 'broken') {
    await expectReply('S3', call({ value: 7 }), 'invalid');
  }
  pass('S3');

  if (skill.isStream) {
    const id = call({ window: 1 });
    for (let taken = 0; ; taken++) {
      await observer.expect(
        'S4',
        'It sent no `call_item`',
        () => list('call_item', id)[taken] ?? list('call_reply', id)[0],
      );
      if (taken === 0) await sleep(holdMs, observer.signal);
      const [item, early] = list('call_item', id).slice(taken);
      if (early !== undefined) throw new BrokenRule('S4', 'It sent an item beyond the `window`.');
      if (item === undefined) break;
      if (item.index !== taken) throw new BrokenRule('S4', `Item ${taken} has the \`index\` ${item.index}.`);
      checkOutput('S4', item);
      proxy.inject({ type: 'call_ack', id, ...route, taken: taken + 1 });
    }
    const { items } = await expectReply('S4', id);
    const count = list('call_item', id).length;
    if (count < 2) throw new BrokenRule('S4', 'It sent fewer than two items. Give an --input that has more.');
    if (items !== count) {
      throw new BrokenRule('S4', `It sent ${count} items, and its reply has \`items\`: ${items}.`);
    }
    pass('S4');
  }

  observer.current = 'S5';
  const request = {
    skill: skill.name,
    value: skill.input,
    timeoutMs: observer.timeoutMs,
    signal: observer.signal,
    checked: true,
  };
  await callByMail(requester, { did: run.did, name: 'It', readsText: true }, `[${tag}]`, request).catch(
    (error: Error) => {
      observer.signal.throwIfAborted();
      throw new BrokenRule('S5', error.message);
    },
  );
  pass('S5');

  proxy.inject({ type: 'from_the_future', content: [1] });
  await expectReply('C3', call({ fromTheFuture: [1] }));
  pass('C3');
  await reconnect(run);
  await expectReply('C4', call());
  const repeated = ids.find((id) => list('call_reply', id).length > 1);
  if (repeated !== undefined) throw new BrokenRule('S2', `It sent two replies for ${repeated}.`);
  pass('C4', 'S2', 'C2');
}

const includes = (list: unknown, item: string) => Array.isArray(list) && list.includes(item);
