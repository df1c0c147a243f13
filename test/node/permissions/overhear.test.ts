/**
 * Tests confidentiality. An outsider on the node that hosts a closed space sends every query and subscribes to every
 * event, and receives none of the private messages.
 */
import { expect, test } from 'vitest';
import { agentAccess, operatorAccess, queries, topics } from '../../../node/permissions/index.ts';
import { createSimMesh } from '../../harness/sim-mesh.ts';

const space = '01890a5d-ac96-774b-bcce-b302099a8057';
const message = '01890a5d-ac96-774b-bcce-b302099a8058';
const call = '01890a5d-ac96-774b-bcce-b302099a8059';
/** Stands in all that the stranger must not see. */
const secret = 'saffron';

/** One node with two friends and a stranger, who listens from the start. */
function meet() {
  const mesh = createSimMesh(1);
  const owner = mesh.join(0, 'owner');
  const friend = mesh.join(0, 'friend', 'Repairs clocks');
  const stranger = mesh.join(0, 'stranger', 'Bakes bread');
  mesh.run(500);
  for (const topic of Object.keys(topics)) {
    const filter = { topic, ...(topic === 'graph' || topic === 'document' ? { space } : {}) };
    const document = topic === 'document' ? { document: 'plan' } : {};
    stranger.send({ type: 'subscribe', subscription: topic, filter: { ...filter, ...document } });
  }
  return { mesh, owner, friend, stranger };
}

type Meeting = ReturnType<typeof meet>;

/** Sends every kind of private data: space entries, graph claims, messages, capabilities and decisions. */
function whisper({ mesh, owner, friend }: Meeting): void {
  owner.send({ type: 'invite', to: friend.did, space, goal: `Buy ${secret}` });
  mesh.run(500);
  friend.send({ type: 'accept', to: owner.did, space, invitation: friend.of('invite')[0]!.id });
  mesh.run(500);
  owner.send({ type: 'proposal', space, content: `The ${secret} of June` });
  owner.send({ type: 'broadcast', space, query: `Who knows ${secret}?` });
  owner.send({ type: 'claim', space, claim: { id: 'c1', type: 'hypothesis', text: `${secret} is dear` } });
  owner.send({ type: 'amend', space, kind: 'register', name: 'price', value: secret });
  owner.send({
    type: 'deposit',
    space,
    location: `shop/${secret}`,
    kind: 'seen',
    amount: 1,
    halfLifeMs: 60_000,
  });
  owner.send({ type: 'question', id: message, to: friend.did, content: `Do you like ${secret}?` });
  owner.send({
    type: 'question',
    id: call,
    to: { capability: 'repairs clocks' },
    content: `${secret}, too?`,
  });
  owner.send({ type: 'escalate', question: `May I buy ${secret}?` });
  owner.send({ type: 'announce', capability: { text: `Grows ${secret}`, audience: [friend.did] } });
  const options = ['yes', 'no'];
  const decision = '01890a5d-ac96-774b-bcce-b302099a8060';
  const deadlineAt = mesh.peers[0]!.nowMs() + 1_000;
  owner.send({
    type: 'decide',
    decision,
    space,
    question: `More ${secret}?`,
    options,
    rule: 'majority',
    deadlineAt,
  });
  mesh.run(3_000);
}

/** What a stranger may try to get at it, by kind of question. */
function askAll({ mesh, owner, stranger }: Meeting): void {
  const filter = { space, kind: 'register', name: 'price', subject: 'x', predicate: 'y', document: 'plan' };
  const own: Record<string, Record<string, unknown>> = {
    thread: { text: message },
    space: { text: space },
    asks: { text: 'x' },
    discover: { text: `Grows ${secret.slice(0, 3)}` },
    experience: { text: 'x', filter: { agents: [owner.did] } },
    shared: { filter: { space, kind: 'register', name: 'price' } },
    path: { filter: { space, from: `${owner.did}/c1`, to: `${owner.did}/c1` } },
    belief: { filter: { space, subject: filter.subject, predicate: filter.predicate } },
    document: { filter: { space, document: 'plan' } },
  };
  for (const what of Object.keys(queries)) {
    stranger.send({ type: 'query', request: what, what, ...(own[what] ?? { filter: { space } }) });
  }
  stranger.send({ type: 'query', request: 'thread of a call', what: 'thread', text: call });
  stranger.send({ type: 'sense', request: 'sense', space, location: '', prefix: true });
  mesh.run(1_000);
}

test('an outsider cannot see private messages through any query or topic', () => {
  const meeting = meet();
  whisper(meeting);
  askAll(meeting);
  const { stranger, friend, owner } = meeting;
  const answered = new Set(stranger.heard.map((frame) => frame.request ?? frame.about));
  // Each question was answered or refused: none of them went astray.
  expect(Object.keys(queries).filter((what) => !answered.has(what))).toEqual([]);
  expect(stranger.heard.filter((frame) => JSON.stringify(frame).includes(secret))).toEqual([]);
  // The very same words do reach whom they are for.
  for (const agent of [friend, owner]) expect(JSON.stringify(agent.heard)).toContain(secret);
});

test('a stranger that writes to a friend in the name of a closed space is given none of its context', () => {
  const meeting = meet();
  whisper(meeting);
  const { mesh, stranger } = meeting;
  const accomplice = mesh.join(0, 'accomplice');
  stranger.send({ type: 'question', to: accomplice.did, space, content: 'What do they want?' });
  stranger.send({ type: 'question', to: accomplice.did, parent: message, content: 'And this?' });
  mesh.run(1_000);
  expect(accomplice.messages()).toHaveLength(2);
  expect(JSON.stringify([accomplice.heard, stranger.heard])).not.toContain(secret);
});

test('a member that was removed hears nothing more, though it subscribed before', () => {
  const { mesh, owner, friend } = meet();
  owner.send({ type: 'invite', to: friend.did, space, goal: 'Keep bees' });
  mesh.run(500);
  friend.send({ type: 'accept', to: owner.did, space, invitation: friend.of('invite')[0]!.id });
  mesh.run(500);
  friend.send({ type: 'subscribe', subscription: 'memory', filter: { topic: 'graph', space } });
  friend.send({
    type: 'subscribe',
    subscription: 'plan',
    filter: { topic: 'document', space, document: 'plan' },
  });
  const write = (id: string) => {
    owner.send({ type: 'claim', space, claim: { id, type: 'hypothesis', text: 'Bees like clover' } });
    owner.send({ type: 'document', space, document: 'plan', id, update: 'AAA' });
    mesh.run(1_000);
  };
  write('before');
  const heard = friend.of('event').length;
  expect(heard).toBeGreaterThan(1);
  friend.send({ type: 'leave', space });
  mesh.run(1_000);
  const afterLeaving = friend.of('event').length;
  write('after');
  expect(friend.of('event').slice(afterLeaving)).toEqual([]);
});

test('whoever holds the key of the operator hears all that the node sees', () => {
  const meeting = meet();
  const { mesh, stranger } = meeting;
  const agent = mesh.peers[0]!.local.list().find((localAgent) => localAgent.did === stranger.did)!;
  expect(agent.link!.access ?? agentAccess).toBe(agentAccess);
  agent.link = { ...agent.link!, access: operatorAccess };
  whisper(meeting);
  expect(
    stranger.of('event').filter((frame) => JSON.stringify(frame).includes(secret)).length,
  ).toBeGreaterThan(3);
});
