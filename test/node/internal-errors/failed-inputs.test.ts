/** The boundaries under "Internal errors" in `docs/reference/limits.md`. */
import { expect, test, vi } from 'vitest';
import { FailedMessages } from '../../../node/runtime/core/failed-messages.ts';
import { GuardedTransport } from '../../../node/runtime/core/guarded-transport.ts';
import { nodeOf, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

function fail(): never {
  throw new RangeError('planted');
}

test('a node refuses a message on which it has failed for a day, and no other message', () => {
  const { core } = openLoneCore();
  const message = { from: 'ann', id: '1' };
  expect(() => core.failedMessages.guard(message, fail)).toThrow(RangeError);

  const restarted = openLoneCore();
  const failed = new FailedMessages({ ...restarted.core, store: core.store });
  expect(failed.has({ from: 'ben', id: '1' })).toBe(false);
  expect(failed.has({ from: 'ann', id: '2' })).toBe(false);

  restarted.run(24 * 3_600_000 - 1);
  expect(failed.has(message)).toBe(true);
  restarted.run(1);
  expect(failed.has(message)).toBe(false);
});

test('a node remembers its latest 256 failures over its restarts', () => {
  const { core } = openLoneCore();
  const restart = () => new FailedMessages({ ...openLoneCore().core, store: core.store });
  for (let at = 0; at <= 256; at++) {
    expect(() => restart().guard({ from: 'ann', id: String(at) }, fail)).toThrow(RangeError);
  }

  expect(['0', '1', '256'].map((id) => restart().has({ from: 'ann', id }))).toEqual([false, true, true]);
});

test.for(['beforeCommit', 'afterCommit'] as const)(
  'an exception in %s is reported only to the input that added the action',
  (stage) => {
    const { turn } = openLoneCore().core;
    const notified: string[] = [];
    turn.guard(
      () => turn.guard(() => turn[stage](fail)),
      () => notified.push('culprit'),
    );
    turn.guard(
      () => turn[stage](vi.fn()),
      () => notified.push('bystander'),
    );

    expect(() => turn.flush()).toThrow(RangeError);
    expect(notified).toEqual(['culprit']);
  },
);

test('an exception in a deferred call blames no earlier input, and stops all later ones', () => {
  const { core, run } = openLoneCore();
  const never = vi.fn();
  core.turn.guard(() => core.clock.defer(fail), never);

  expect(() => run(1)).toThrow(RangeError);
  core.turn.guard(never);
  expect(never).not.toHaveBeenCalled();
});

test.for([
  ['send', 200],
  ['publish', 100],
] as const)(
  '%s passes a packet at its limit, and reports only the kind of a larger one',
  ([method, bytesMax]) => {
    const port = { bytesMax: 200, publishBytesMax: 100, send: vi.fn(), publish: vi.fn() };
    const onOversized = vi.fn();
    const transport = new GuardedTransport(partial(port), onOversized);
    const head = '{"packet":"machine","machine":"memory"';

    for (const length of [bytesMax, bytesMax + 1]) {
      transport[method](nodeOf(1), Buffer.from(head.padEnd(length, 'secret')));
    }

    expect(port[method]).toHaveBeenCalledOnce();
    expect(onOversized.mock.calls).toEqual([[{ to: nodeOf(1), head, byteCount: bytesMax + 1, bytesMax }]]);
  },
);
