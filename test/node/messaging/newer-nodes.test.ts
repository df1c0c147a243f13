/** Messages from a node of a later version reach agents intact, including unknown fields. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, type AgentKey, connectAgent, createAgentKey, type Delivered } from '../../../client.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { toBase64Url, utf8 } from '../../../protocol/bytes.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { createMessageId } from '../../../protocol/message-id.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
const later = { mood: { colour: 'red', depth: [1, { two: true }] } };
let near: RunningNode;
let far: RunningNode;
let key: AgentKey;
let writer: Agent;
let reader: Agent;
const heard: Delivered[] = [];

const newId = () => createMessageId(Date.now(), { bytes: (n) => crypto.getRandomValues(new Uint8Array(n)) });

beforeAll(async () => {
  near = await mesh.start();
  far = await mesh.start();
  key = await createAgentKey();
  writer = await connectAgent({ nodes: [{ url: near.agentUrl, token: near.token }], name: 'writer', key });
  reader = await mesh.attach(far, 'reader', [{ text: 'Tunes pianos' }]);
  reader.on('message', (message) => heard.push(message));
  await until(() => near.peer.nodeOf(reader.did) === far.did && far.peer.nodeOf(writer.did) === near.did);
});
afterAll(async () => {
  writer.close();
  await mesh.stop();
});

/** As the writer's node would send it if it were of a later version: past the edge of this one. */
async function sayLater(said: JsonObject): Promise<JsonObject> {
  const head = { amp: '1', id: newId(), mesh: writer.mesh };
  const unsigned = { ...head, from: key.did, at: Date.now(), ttlMs: 60_000, ...later, ...said };
  const sig = toBase64Url(await key.sign(utf8(`amp/1/envelope\n${toCanonicalJson(unsigned)}`)));
  const message: JsonObject = { ...unsigned, sig };
  const sealed = near.peer.openEnvelope(message);
  if (!sealed.ok) throw new Error(JSON.stringify(sealed.refusal));
  near.peer.agents.release(near.peer.local.get(key.did)!, sealed.value, undefined);
  return message;
}

async function expectHeard(message: JsonObject): Promise<void> {
  const find = () => heard.find((frame) => frame.id === message.id);
  await until(() => find() !== undefined);
  const { delivery: _, ...envelope } = find()!;
  expect(envelope).toEqual(message);
}

test('directly: unknown fields, nested ones too, and an unknown type', async () => {
  const file = { sha256: 'a'.repeat(64), bytes: 1, mediaType: 'a/b', name: 'x', codec: { name: 'new' } };
  await expectHeard(await sayLater({ type: 'proposal', to: reader.did, content: 'x', attachments: [file] }));
  await expectHeard(await sayLater({ type: 'sing', to: reader.did, content: 'la', verses: [{ la: 1 }] }));
});

test('published: a broadcast, and a message of an unknown type in its thread', async () => {
  const asked = await sayLater({ type: 'broadcast', query: 'Who tunes pianos?' });
  await expectHeard(asked);
  await expectHeard(await sayLater({ type: 'sing', thread: asked.id!, content: 'la' }));
});

test('in a space, for a newcomer, and after a restart of the node that kept it', async () => {
  const space = newId() as string as SpaceId;
  await writer.send({ type: 'invite', to: reader.did, space, goal: 'Sing' });
  await until(() => heard.some((frame) => frame.type === 'invite'));
  const invitation = heard.find((frame) => frame.type === 'invite')!.id;
  await reader.send({ type: 'accept', to: writer.did, space, invitation });
  await until(() => far.peer.spaces.machine.isMember(space, reader.did));
  const sung = await sayLater({ type: 'sing', space, content: 'la' });
  await expectHeard(sung);

  await far.stop();
  far = await mesh.restart(1);
  expect(far.peer.spaces.envelopes(space)).toContainEqual(sung);
  const latecomer = await mesh.attach(far, 'latecomer');
  latecomer.on('message', (message) => heard.push(message));
  await until(() => near.peer.nodeOf(latecomer.did) === far.did);
  heard.length = 0;
  await writer.send({ type: 'invite', to: latecomer.did, space, goal: 'Sing' });
  await until(() => heard.some((frame) => frame.type === 'invite'));
  await latecomer.send({ type: 'accept', to: writer.did, space, invitation: heard[0]!.id });
  await expectHeard(sung);
});

test('as a dead letter that follows its sender to another node', async () => {
  const lost = await sayLater({ type: 'sing', to: { capability: 'Breeds zebras', min: 1 }, content: 'la' });
  const messageAt = (node: RunningNode) =>
    node.peer.delivery.machine.deadLetters().find(({ mail }) => mail.id === lost.id)?.mail.text;
  await until(() => messageAt(near) !== undefined);
  writer.close();
  writer = await connectAgent({ nodes: [{ url: far.agentUrl, token: far.token }], name: 'writer', key });
  await until(() => messageAt(far) !== undefined);
  expect(JSON.parse(messageAt(far)!)).toEqual(lost);
});
