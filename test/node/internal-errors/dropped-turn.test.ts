/** What a peer does with an exception, and with a packet that is too large. */

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { discoveryLimits } from '../../../discovery/limits.ts';
import { PeerCore } from '../../../node/runtime/core/index.ts';
import { batchMax, EvidencePublisher } from '../../../node/runtime/reputation/evidence-publisher.ts';
import { createSimMesh } from '../../harness/sim-mesh.ts';
import { plantExceptions } from './plant-exception.ts';

let removeExceptions: () => void;
beforeEach(() => {
  removeExceptions = plantExceptions();
});
afterEach(() => removeExceptions());

const id = '01900000-0000-7000-8000-000000000001';

function meshWithPair(isSigningAhead = false) {
  const mesh = createSimMesh(2, 1, {
    addComponents: (_, { keys }) => ({
      keys: isSigningAhead
        ? Object.assign(keys, {
            signAhead:
              (...given: Parameters<typeof keys.sign>) =>
              () =>
                keys.sign(...given),
          })
        : keys,
    }),
  });
  const ada = mesh.join(0, 'ada');
  const bob = mesh.join(1, 'bob');
  mesh.run(2_000);
  return {
    mesh,
    ada,
    bob,
    send: (content: string, own = {}) => ada.send({ type: 'proposal', to: bob.did, content, ...own }),
  };
}

test.each([false, true])(
  'a failed turn stores and sends nothing, and its sender is told (signing ahead: %s)',
  (isAhead) => {
    const { mesh, ada, bob, send } = meshWithPair(isAhead);

    expect(() => {
      send('in the same turn');
      send('fail at the sender', { id });
      mesh.run(10);
    }).toThrow('planted');
    // The process has survived, so the node reports that it is dead.
    expect(() => mesh.run(10)).toThrow('AMP-1306');
    send('later');
    mesh.run(5_000);

    expect(ada.heard).toEqual([expect.objectContaining({ code: 'AMP-1306', about: id })]);
    mesh.crash(0);
    mesh.restart(0);
    mesh.run(5_000);
    expect(bob.messages()).toEqual([]);
  },
);

test('a message from another node ends this one once, and becomes a dead letter', () => {
  const { mesh, ada, bob, send } = meshWithPair();

  send('fail at the receiver', { id });
  expect(() => mesh.run(1_000)).toThrow('planted');
  mesh.crash(1);
  mesh.restart(1);
  send('later');
  const back = mesh.join(1, 'bob', undefined, { resume: bob.resume! });
  mesh.run(60_000);

  expect(ada.of('receipt')).toContainEqual(
    expect.objectContaining({ level: 'dead', ids: [id], reason: 'node-failed' }),
  );
  expect(back.messages().map(({ content }) => content)).toEqual(['later']);
});

function openCore(survivesOversized = false) {
  const mesh = createSimMesh(2);
  const fatal: unknown[] = [];
  const init = {
    mesh: 'm',
    nodeName: 'n',
    survivesOversized,
    onFatal: (error: unknown) => fatal.push(error),
  };
  return { mesh, fatal, core: new PeerCore(mesh.componentsOf(0), init) };
}

test('an exception in a timer drops the writes of its turn', () => {
  const { mesh, core, fatal } = openCore();

  core.clock.setTimer(core.clock.nowMs() + 5, () => {
    core.turn.persist('node', 'half', 'done');
    throw new Error('planted');
  });
  expect(() => mesh.run(10)).toThrow('planted');
  mesh.run(5_000);

  expect(core.store.get('node', 'half')).toBeUndefined();
  expect(fatal).toEqual([expect.objectContaining({ code: 'AMP-1306' })]);
});

test('a real node logs and counts a packet that is too large, and a test fails on it', () => {
  const { mesh, core } = openCore(true);
  const bytes = new Uint8Array(core.transport.bytesMax + 1);

  core.transport.send(mesh.peers[1]!.self, bytes);
  core.transport.publish(core.topics.commons, bytes);

  expect(core.ignoredCounts.get('packet too-large-to-send')).toBe(2);
  expect(core.events.since(0, 100).filter(({ kind }) => kind === 'packet-dropped')).toHaveLength(2);
  expect(() => openCore().core.transport.publish(core.topics.commons, bytes)).toThrow('AMP-1310');
});

test('half a surrogate pair in a row does not fail the commit', () => {
  const { mesh, core, fatal } = openCore();

  core.turn.persist('node', 'k\ud83d', 'v\ud83d');
  mesh.run(10);

  expect([core.store.get('node', 'k\ufffd'), fatal]).toEqual(['v\ufffd', []]);
});

test('twenty team records of the greatest size are split among publications', () => {
  const { mesh, core } = openCore();
  const publisher = new EvidencePublisher(core);
  const publish = vi.spyOn(core.transport, 'publish');

  for (let count = 0; count < batchMax; count++) {
    publisher.addOutcome(new Uint8Array(discoveryLimits.outcomeBytesMax), true);
  }
  for (let count = 0; count < batchMax; count++) {
    publisher.addRecord(new Uint8Array(discoveryLimits.playBytesMax), true);
  }
  mesh.run(10_000);

  const packets = publish.mock.calls.map(([, bytes]) => JSON.parse(Buffer.from(bytes).toString()));
  expect(packets.flatMap(({ body }) => body.plays)).toHaveLength(batchMax);
});
