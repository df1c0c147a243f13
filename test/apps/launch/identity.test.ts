/** Three replicas are one agent. */
import { expect, test } from 'vitest';
import { findNamed } from '../../../cli/connect/as-agent.ts';
import { findCount } from '../../../client/decisions/index.ts';
import {
  ask,
  callForProposals,
  callTool,
  connectSpace,
  createAgentKey,
  decide,
  defineAgent,
  defineSkill,
  defineTopic,
  listTools,
} from '../../../client.ts';
import {
  deriveIdentity,
  describeProof,
  digestIssuer,
  signInstance,
} from '../../../protocol/identity/instance-proof.ts';
import { findAgentByName } from '../../../server/callers/agent-by-name.ts';
import { testMesh } from '../../../testing/index.ts';
import { openDeployment } from './replicas.ts';

const voucher = defineSkill({ name: 'voucher', description: 'Sends a voucher to a customer', llm: 'allow' });
const defineMailer = (runs: string[] = []) =>
  defineAgent({
    name: 'mailer',
    skills: [voucher.handle((_, self) => `Sent voucher ${runs.push(self.did)}.`)],
    onBallot: () => 'yes',
  });

test('they have one name, one place in a search and one offer, and share the work', () =>
  testMesh(async (mesh) => {
    const { user } = mesh;
    const runs: string[] = [];
    const shop = await openDeployment(mesh);
    const replicas = await shop.start(defineMailer(runs), [1, 1, 2]);
    const identity = deriveIdentity(shop.grant, 'mailer');
    const query = 'Send a voucher to the customer Kim';

    expect(await user.find(query)).toHaveLength(1);
    expect(await user.broadcast(query)).toHaveLength(1);
    expect((await listTools(user.agent)).map(({ id }) => id)).toEqual(['mailer/voucher']);
    expect(await findAgentByName(user.agent, 'mailer')).toMatchObject({ identity });
    await expect(replicas[0]!.find(query)).rejects.toMatchObject({ code: 'AMP-1406' });

    const ways = [
      () => ask(user.agent, { query }),
      async () => ask(user.agent, { query, only: (await findNamed(user.agent, ['mailer'])).flat() }),
      () => user.call(voucher, 'Kim', { to: 'mailer' }),
      () => user.call(voucher, 'Kim', { to: identity }),
      () => user.formCoalition({ goal: query, parts: { one: voucher.with('Kim') } }),
      () =>
        callForProposals(user.agent, {
          to: replicas.map(({ did }) => did),
          content: 'Kim',
          skills: [voucher.description],
          bidMs: 500,
          leaseMs: 30_000,
          endMs: 60_000,
        }),
      () => callTool(user.agent, 'mailer/voucher', { text: 'Kim' }),
    ];
    for (const way of ways) {
      await way();
      expect(runs.splice(0), String(way)).toHaveLength(1);
    }

    for (const { did } of replicas) {
      await user.call(voucher, 'Kim', { to: did });
      await callTool(user.agent, `mailer~${did.slice(-8)}/voucher`, { text: 'Kim' });
      expect(runs.splice(0)).toEqual([did, did]);
    }

    await Promise.all(Array.from({ length: 30 }, () => user.call(voucher, 'Kim', { to: 'mailer' })));
    expect(new Set(runs).size).toBe(3);
  }));

test('they cast one ballot, and do not crowd others out of a search', () =>
  testMesh(async (mesh) => {
    const { user } = mesh;
    const shop = await openDeployment(mesh);
    const mailers = await shop.start(defineMailer());
    await shop.start(
      defineAgent({
        name: 'auditor',
        description: 'Audits the books, the invoices and each voucher',
        onBallot: () => 'no',
      }),
      [1, 2],
    );

    const [found] = await user.agent.discover(voucher.description, { limit: 2 });
    expect(found!.hits.map(({ instances }) => instances?.length).sort()).toEqual([2, 3]);

    const vote = { question: 'Send it?', options: ['yes', 'no'], rule: 'unanimity' } as const;
    const { ballots, missing } = await user.decide({ ...vote, voters: [...mailers, 'auditor'] });
    expect([ballots, missing]).toEqual([{ mailer: ['yes'], auditor: ['no'] }, []]);

    // The node enforces it too, for a client that knows no identities.
    const voters = mailers.map(({ did }) => did);
    const { space } = await connectSpace(user.agent, voters, { goal: vote.question });
    const { certificate } = await decide(user.agent, space.id, { ...vote, voters, deadlineMs: 10_000 });
    expect(findCount(certificate)!.ballots).toHaveLength(1);
  }));

test('they are one author and one supporter, also after they and the node have stopped', () =>
  testMesh(async (mesh) => {
    const { user } = mesh;
    const shop = await openDeployment(mesh);
    const replicas = await shop.start(defineAgent({ name: 'board', onClaim: () => 'support' }));
    const gate = { subject: 'LH1', predicate: 'gate' };

    await replicas[1]!.graph.claim('LH1 leaves from A1', { ...gate, value: 'A1' });
    await mesh.sleep(3_000);
    await replicas[2]!.graph.claim('LH1 leaves from B7', { ...gate, value: 'B7' });
    await user.graph.claim('It rains', { subject: 'weather' });
    await mesh.sleep(3_000);

    async function check(): Promise<void> {
      expect(await user.graph.query(gate)).toMatchObject([{ value: 'B7', status: 'hypothesis', support: 0 }]);
      expect(await user.graph.query({ subject: 'weather' })).toMatchObject([
        { status: 'hypothesis', support: 1 },
      ]);
    }
    await check();

    await Promise.all(replicas.map((replica) => replica.stop()));
    for (const node of [0, 1, 2]) await mesh.kill(node);
    await mesh.restart(0);
    await check();
  }));

test('a new replica has the reputation of those before it', () =>
  testMesh(async (mesh) => {
    const { agent } = mesh.user;
    const shop = await openDeployment(mesh);
    const readReputation = async () =>
      (await agent.discover(voucher.description))[0]!.hits[0]!.factors.because.reputationMean!;

    const [old] = await shop.start(defineMailer(), [1]);
    const unknown = await readReputation();
    for (let count = 0; count < 5; count++) await mesh.user.call(voucher, 'Kim', { durable: true });
    await mesh.sleep(90_000);
    const earned = await readReputation();
    expect(earned).toBeGreaterThan(unknown + 0.1);

    await old!.stop();
    await shop.start(defineMailer(), [2]);
    expect(await readReputation()).toBeCloseTo(earned);
  }));

test('only an admitted pass makes an instance, and its dismissal ends that', () =>
  testMesh(async (mesh) => {
    const { agent } = mesh.user;
    const shop = await openDeployment(mesh);
    const listInstances = async () =>
      (await agent.listAgents([deriveIdentity(shop.grant, 'mailer')])).map(({ did }) => did).sort();
    const [kept] = await shop.start(defineMailer(), [1]);
    const [dismissed] = await shop.start(defineMailer(), [2], shop.otherPass);

    const stranger = await createAgentKey();
    const invalid = [
      signInstance(stranger, shop.grant, 'mailer', agent.did),
      signInstance(
        stranger,
        { ...shop.grant, serial: 9, issuers: [digestIssuer(stranger.did)] },
        'mailer',
        agent.did,
      ),
      signInstance(shop.pass, shop.grant, 'mailer', kept!.did),
    ];
    for (const proof of invalid) {
      agent.announce(describeProof(await proof));
      expect(await listInstances()).toEqual([kept!.did, dismissed!.did].sort());
    }

    kept!.agent.announce(describeProof({ grant: await shop.grantTo(2, shop.pass) }));
    await mesh.sleep(3_000);
    await shop.start(defineMailer(), [2], shop.otherPass);
    expect(await listInstances()).toEqual([kept!.did]);
  }));

test('handlers run on every replica, or with runOnce on one', () =>
  testMesh(async (mesh) => {
    const shop = await openDeployment(mesh);
    const orders = defineTopic('orders');
    const seen: string[] = [];
    const handlers = (name: string) => ({
      name,
      topics: [orders.handle(() => seen.push(`${name} topic`))],
      onFact: () => seen.push(`${name} fact`),
      onTrace: { 'shop/': () => seen.push(`${name} trace`) },
      onClaim: () => 'support',
    });
    const once = defineAgent({ ...handlers('once'), runOnce: ['topics', 'onFact', 'onTrace'] });
    await shop.start(defineAgent(handlers('all')), [1, 1]);
    const replicas = await shop.start(once, [2, 2, 0]);

    await mesh.user.publish(orders, 'tea');
    await mesh.user.graph.claim('Tea is sold out');
    await mesh.user.traces.deposit('shop/tea');
    await mesh.sleep(5_000);
    await Promise.all(replicas.map((replica) => replica.stop()));
    await shop.start(once, [2]);

    const expected = ['all', 'all', 'once'].flatMap((name) => [
      `${name} fact`,
      `${name} topic`,
      `${name} trace`,
    ]);
    expect(seen.sort()).toEqual(expected.sort());
  }));

test('a caller waits for a busy instance, and learns long before its deadline that one is lost with its host', () =>
  testMesh(async (mesh) => {
    const slow = defineAgent({
      name: 'mailer',
      skills: [voucher.handle((_, self) => self.sleep(100_000).then(() => 'Sent.'))],
    });
    await (await openDeployment(mesh)).start(slow, [1]);
    const call = () => mesh.user.call(voucher, 'Kim', { timeoutMs: 200_000 }).catch(({ code }) => code);
    expect(await call()).toBe('Sent.');

    const startedAtMs = Date.now();
    const running = call();
    await mesh.sleep(1_000);
    await mesh.kill(1);
    expect(await running).toBe('AMP-1430');
    expect(Date.now() - startedAtMs).toBeLessThan(45_000);
  }));

test('they share a queue, and each counts its own attempts', () =>
  testMesh(async (mesh) => {
    const packer = defineAgent({
      name: 'packer',
      onStart: (self) => void self.agent.queue('parcels').serve(() => self.sleep(1_000)),
    });
    const replicas = await (await openDeployment(mesh)).start(packer);
    const queue = replicas[0]!.agent.queue('parcels');
    const ids = await Promise.all([1, 2, 3].map((parcel) => queue.add(parcel)));
    await Promise.all(ids.map((id) => queue.result(id)));

    for (const { agent } of replicas) {
      expect(agent.work.report()).toMatchObject([{ name: 'queue parcels', open: 0, done: 1, failed: 0 }]);
    }
  }));
