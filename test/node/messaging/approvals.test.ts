/** What waits for a person is never lost in silence, and one agent does not take the queue capacity of the others. */
import { expect, test } from 'vitest';
import { createSimMesh } from '../../harness/sim-mesh.ts';

test('an approval request over the limit is rejected, can be retried later, and does not block others', () => {
  const mesh = createSimMesh(1);
  const agents = Array.from({ length: 6 }, (_, at) => mesh.join(0, `a${at}`));
  const { approvals } = mesh.peers[0]!;
  const idOf = (at: number) => `0190a8f0-0000-7000-8000-${String(at).padStart(12, '0')}`;
  const ask = (agent: (typeof agents)[number], at: number) => {
    agent.send({ type: 'escalate', id: idOf(at), question: `May I, ${at}?` });
    mesh.run(10);
  };
  const refusedOf = (agent: (typeof agents)[number]) =>
    agent.of('error').map((error) => [error.code, error.about]);
  for (let at = 0; at < 101; at += 1) ask(agents[0]!, at);
  expect(refusedOf(agents[0]!)).toEqual([['AMP-1861', idOf(100)]]);
  for (let at = 101; at <= 500; at += 1) ask(agents[Math.ceil((at - 100) / 100)]!, at);
  expect(agents.slice(1).flatMap(refusedOf)).toEqual([]);
  ask(agents[5]!, 501);
  expect(refusedOf(agents[5]!)).toEqual([['AMP-1861', idOf(501)]]);
  expect(approvals.list()).toHaveLength(500);
  approvals.answer(idOf(0), { verdict: 'deny' });
  ask(agents[0]!, 100);
  expect(approvals.list().map((approval) => approval.id)).toContain(idOf(100));
});
