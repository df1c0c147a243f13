import { expect, test } from 'vitest';
import { discoveryLimits } from '../../../discovery/limits.ts';
import { createSimMesh } from '../../harness/sim-mesh.ts';

test('an agent is told which capabilities exceed the quota, and can still change the others', () => {
  const mesh = createSimMesh(1);
  const agent = mesh.join(0, 'eager');
  const other = mesh.join(0, 'other', 'Counts words');
  const max = discoveryLimits.recordsPerAgentMax;
  const announce = (at: number, text = `Knows the town number ${at}`) =>
    agent.send({ type: 'announce', capability: { capability: `c${at}`, text } });
  for (let at = 0; at < max + 2; at += 1) announce(at);
  announce(0, 'Knows all towns');
  mesh.run(100);
  const refused = agent.of('error').map((error) => [error.code, error.about]);
  expect(refused).toEqual([
    ['AMP-1605', `c${max}`],
    ['AMP-1605', `c${max + 1}`],
  ]);
  const { capabilities } = mesh.peers[0]!;
  expect(capabilities.capabilitiesOf(agent.did)).toHaveLength(max);
  expect(capabilities.capabilitiesOf(agent.did)[0]?.text).toBe('Knows all towns');
  expect(capabilities.capabilitiesOf(other.did)).toHaveLength(1);
});
