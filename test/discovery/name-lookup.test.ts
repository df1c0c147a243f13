/** A node of a large mesh asks the others for agents by name. */
import { expect, test, vi } from 'vitest';
import type { LocalAgent } from '../../node/runtime/presence/index.ts';
import { NameLookup } from '../../node/runtime/presence/name-lookup.ts';
import type { JsonObject } from '../../protocol/json.ts';
import { standInDid } from '../../sim/discovery/stand-ins.ts';
import { attachmentOf, localAgent, nodeOf, openLoneCore } from '../harness/lone-core.ts';
import { partial } from '../harness/partial.ts';

function openLookup(agents: readonly LocalAgent[] = [], isSigned = true) {
  const { core, run } = openLoneCore();
  core.travelMs = () => 50;
  const lookup = new NameLookup({
    core,
    local: partial({ list: () => agents }),
    attachments: partial({ admitAll: () => isSigned }),
  });
  return { core, lookup, run, done: vi.fn() };
}

const replyOf = (agent: number) => partial<JsonObject>({ agents: [{ attachment: attachmentOf(agent, 1) }] });

test('the names of 100 ms share a publication, and wait a second beyond the travel time', () => {
  const { lookup, run, done } = openLookup();
  lookup.find('ann', done);
  run(99);
  lookup.find('ann', done);
  lookup.find('ben', done);
  expect(run(1)).toMatchObject([{ body: { names: ['ann', 'ben'] } }]);

  run(1_099);
  expect(done).not.toHaveBeenCalled();
  run(1);
  expect(done).toHaveBeenCalledTimes(3);

  lookup.find('ann', done);
  expect(run(100)).toMatchObject([{ body: { names: ['ann'] } }]);
});

test('the first reply shortens the wait, and a second does not extend it', () => {
  const { lookup, run, done } = openLookup();
  lookup.find('ann', done);
  run(100);

  lookup.admitReply(nodeOf(1), replyOf(1));
  run(149);
  lookup.admitReply(nodeOf(1), replyOf(2));
  expect(done).not.toHaveBeenCalled();
  run(1);
  expect(done).toHaveBeenCalledOnce();
});

test('a reply shows for five seconds that its agent is online', () => {
  const { lookup, run } = openLookup();
  lookup.admitReply(nodeOf(1), replyOf(1));
  run(4_999);
  lookup.admitReply(nodeOf(1), replyOf(2));

  expect(lookup.wasJustFound(standInDid(1))).toBe(true);
  run(1);
  expect(lookup.wasJustFound(standInDid(1))).toBe(false);
});

test.for([
  ['another node’s agent', 2, true],
  ['a bad signature', 1, false],
] as const)('a reply with %s is ignored', ([, sender, isSigned]) => {
  const { lookup } = openLookup([], isSigned);
  lookup.admitReply(nodeOf(sender), replyOf(1));

  expect(lookup.wasJustFound(standInDid(1))).toBe(false);
});

test('up to 4,096 names wait, in publications that other nodes accept', () => {
  const { lookup, run, done } = openLookup();
  for (let at = 0; at <= 4_096; at++) lookup.find(`agent-${at}`, done);

  expect(done).toHaveBeenCalledOnce();
  expect(run(100).map(({ body }) => lookup.answer(nodeOf(1), body))).toEqual(Array(16).fill('accept'));
  expect(lookup.answer(nodeOf(1), { names: [] })).toBe('reject');
});

test('a node reports all its connected agents of that name, and no others', () => {
  const named = Array.from({ length: 65 }, (_, at) => localAgent(at));
  const all = [...named, localAgent(70, 'ben'), localAgent(71, 'ann', { link: undefined })];
  const host = openLookup(all);
  const { lookup } = openLookup();

  host.lookup.answer(nodeOf(1), { names: ['ann'] });
  for (const { body } of host.run()) lookup.admitReply(nodeOf(0), body);

  expect(all.filter(({ did }) => lookup.wasJustFound(did))).toEqual(named);
});

test.for(['ann', 'shop'])('a replica is found by its own name and by that of its agent: %s', (name) => {
  const replica = localAgent(1);
  const host = openLookup([replica]);
  vi.spyOn(host.core.instances, 'find').mockReturnValue(partial({ name: 'shop' }));
  const { lookup } = openLookup();

  host.lookup.answer(nodeOf(1), { names: [name] });
  for (const { body } of host.run()) lookup.admitReply(nodeOf(0), body);

  expect(lookup.wasJustFound(replica.did)).toBe(true);
});
