/** A worker of the lower layer restarts in the middle of a part. */
import { expect, test } from 'vitest';
import {
  type AgentStore,
  connectAgent,
  createAgentKey,
  formCoalition,
  serveCoalitions,
  serveWork,
} from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { testMesh } from '../../../testing/index.ts';

function openStore(): AgentStore {
  const buckets = new Map<string, Map<string, string>>();
  const rowsOf = (bucket: string) => buckets.getOrInsert(bucket, new Map());

  return {
    load: (bucket, key) => rowsOf(bucket).get(key),
    save: (bucket, key, text) =>
      void (text === null ? rowsOf(bucket).delete(key) : rowsOf(bucket).set(key, text)),
    keys: (bucket) => [...rowsOf(bucket).keys()],
  };
}

function describeWork(work: object) {
  const { goal, coalition, content, skills, space, form } = fieldsOf(work);
  return { goal, coalition, content, skills, space: fieldsOf(space).id, hasForm: form !== undefined };
}

const consider = ({ skills }: { readonly skills: readonly string[] }) => ({
  cost: { tokens: 1, moneyMicros: 0, timeMs: 0 },
  quality: 0.9,
  confidence: 0.9,
  skills: [...skills],
});

// Too long for the `ext` or the `context` of an award.
const longGoal = 'File the letters. '.repeat(1_000);

test.for([
  { name: 'serveWork', serve: serveWork, goal: 'File the letters', expected: {} },
  { name: 'serveCoalitions', serve: serveCoalitions, goal: longGoal, expected: { goal: longGoal } },
])('a handler of $name gets the same work after a restart with its store', ({ serve, goal, expected }) =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const key = await createAgentKey();
    const store = openStore();
    const connect = () => connectAgent({ nodes: [mesh.addresses[1]!], name: 'clerk', key });

    const begun = Promise.withResolvers<object>();
    const before = await connect();
    const hang = (work: object) => new Promise<string>(() => begun.resolve(describeWork(work)));
    const first = serve(before, { consider, work: hang }, { store });
    await mesh.sleep(5_000);

    const terms = { to: [before.did], leaseMs: 60_000, itemMs: 120_000 };
    const team = await formCoalition(mesh.user.agent, { goal, skills: ['file letters'], ...terms });
    const interrupted = await begun.promise;
    first.stop();
    before.close();
    await mesh.sleep(2_000);

    const resumed: object[] = [];
    const after = await connect();
    const finish = (work: object) => {
      resumed.push(describeWork(work));
      return 'filed';
    };
    const second = serve(after, { consider, work: finish }, { store });
    await team.ended;
    second.stop();
    after.close();

    expect(interrupted).toMatchObject({ ...expected, space: expect.any(String), hasForm: true });
    expect(resumed).toEqual([interrupted]);
  }),
);
