import { expect, test } from 'vitest';
import { createSimMesh } from '../../harness/sim-mesh.ts';

const space = '01890a5d-ac96-774b-bcce-b302099a8057';

test('when many agents join a space at once, members get one membership update', () => {
  const mesh = createSimMesh(1);
  const owner = mesh.join(0, 'owner');
  const others = Array.from({ length: 60 }, (_, at) => mesh.join(0, `a${at}`));
  for (const other of others) owner.send({ type: 'invite', to: other.did, space, goal: 'talk' });
  mesh.run(1_000);
  const before = owner.of('event').length;
  for (const other of others) {
    const [invitation] = other.of('invite');
    other.send({ type: 'accept', space, to: owner.did, invitation: invitation!.id });
  }
  mesh.run(1_000);
  expect(owner.of('event').length - before).toBeLessThanOrEqual(3);
  for (const agent of [owner, ...others]) {
    expect(agent.of('event').at(-1)).toMatchObject({ event: { kind: 'members', record: { version: 61 } } });
  }
});
