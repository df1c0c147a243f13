import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { AmpError } from '../../protocol/errors.ts';
import type { Agent } from '../connection/index.ts';
import { decide } from './decide.ts';

/** Holds a vote at a node that reports an error about it, and then its outcome. */
function decideAfterError(code: AmpError['code']) {
  const events = new EventEmitter();
  const agent = {
    did: 'did:key:asker',
    calls: { readPayer: () => undefined },
    on(name: string, listener: (...args: unknown[]) => void) {
      events.on(name, listener);
      return () => events.off(name, listener);
    },
    tellNode({ decision }: { decision: string }) {
      queueMicrotask(() => {
        events.emit('error', new AmpError(code, 'It is refused.', { about: decision }));
        events.emit('event', `decision:${decision}`, { kind: 'decided', outcome: 'yes' });
      });
    },
  };
  const init = { question: 'Go?', options: ['yes', 'no'], rule: 'majority', deadlineMs: 1_000 } as const;
  return decide(agent as unknown as Agent, 'space', init);
}

test("a vote has its outcome although the requester's own ballot was late", async () => {
  await expect(decideAfterError('AMP-1858')).resolves.toMatchObject({ outcome: 'yes' });
});

test('a vote that the node refuses fails', async () => {
  await expect(decideAfterError('AMP-1857')).rejects.toMatchObject({ code: 'AMP-1857' });
});
