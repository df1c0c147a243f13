import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { readTraceContext } from '../../../protocol/calls/index.ts';
import { testMesh } from '../../../testing/index.ts';

const ids = `${'a'.repeat(32)}-${'b'.repeat(16)}-01`;

test('a long tracestate loses whole entries', () => {
  const tracestate = `a=1,b=${'x'.repeat(600)}`;
  expect(readTraceContext({ traceparent: `00-${ids}`, tracestate }).tracestate).toBe('a=1');
});

test('a chain of calls passes on tracestate, and an invalid traceparent starts a new trace', () =>
  testMesh(async ({ user, start }) => {
    const show = defineSkill({ name: 'show', description: 'Shows the trace' });
    const relay = defineSkill({ name: 'relay', description: 'Relays a call' });
    const keyed = defineSkill({
      name: 'keyed',
      description: 'Relays with a key',
      state: { name: 'relays' },
    });
    await start(
      defineAgent({
        name: 'first',
        skills: [
          relay.handle((text, self) => self.call(show, text)),
          keyed.handle((text, self) => self.call(show, text)),
        ],
      }),
      defineAgent({
        name: 'last',
        skills: [show.handle((_, __, work) => `${work.traceparent} ${work.tracestate}`)],
      }),
    );

    const later = { traceparent: `07-${ids}-more`, tracestate: 'vendor=1' };
    const inTrace = /^00-a{32}-\w{16}-01 vendor=1$/;
    expect(await user.call(relay, 'a', later)).toMatch(inTrace);
    expect(await user.call(relay, 'a', { ...later, durable: true })).toMatch(inTrace);
    expect(await user.call(keyed, 'a', { ...later, key: 'k' })).toMatch(inTrace);

    for (const traceparent of ['nonsense', `ff-${ids}`, `00-${ids}-more`]) {
      expect(await user.call(relay, 'a', { ...later, traceparent })).toMatch(/^00-(?!a{32})\S+ undefined$/);
    }
  }));
