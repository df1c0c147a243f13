/** Replicas handle an event as often as the agent says, and lose none. `python/tests/test_defaults.py` has the same cases. */
import { type AgentDefinition, defineAgent, defineTopic } from 'ampmesh';
import { type TestDeployment, type TestMesh, testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';

const orders = defineTopic('orders');
const orderCount = 40;

function defineMailer(mails: string[], init: Pick<AgentDefinition, 'runOnce'>) {
  const topics = [orders.handle((order, self) => self.sleep(1_500).then(() => void mails.push(order)))];
  return defineAgent({ name: 'mailer', topics, ...init });
}

test('several replicas of an agent with event handlers need a `runOnce`', () =>
  testMesh(async (mesh) => {
    await expect(mesh.deploy(defineMailer([], {}))).rejects.toThrow("runOnce: ['topics']");
    await mesh.deploy(defineMailer([], {}), { replicas: 1 });
  }));

type Fault = (mesh: TestMesh, mailer: TestDeployment, next: AgentDefinition) => unknown;

function sendOrders(runOnce: NonNullable<AgentDefinition['runOnce']>, fault: Fault = () => undefined) {
  return testMesh({ seed: 1 }, async (mesh) => {
    const mails: string[] = [];
    const mailer = await mesh.deploy(defineMailer(mails, { runOnce }), { replicas: [0, 1, 2] });
    await mesh.sleep(5_000);

    let disturbing: unknown;
    for (let at = 0; at < orderCount; at++) {
      if (at === 10) disturbing = fault(mesh, mailer, defineMailer(mails, { runOnce }));
      await mesh.user.publish(orders, `order ${at}`);
      await mesh.sleep(250);
    }
    await disturbing;
    await mesh.sleep(90_000);
    return [...mails];
  });
}

test('with an empty `runOnce`, every replica handles each event', async () => {
  expect(await sendOrders([])).toHaveLength(3 * orderCount);
});

test.for<[string, Fault]>([
  ['nothing fails', () => undefined],
  ['a machine freezes', (mesh) => mesh.freeze(2)],
  ['a replica is killed', (_, mailer) => mailer.crash(mailer.replicas[1]!)],
  ['a replica stops', (_, mailer) => mailer.replicas[1]!.stop()],
  ['a new version takes over', (_, mailer, next) => mailer.upgrade(next)],
])('with `runOnce`, each event is handled once if %s', async ([, fault]) => {
  const mails = await sendOrders(['topics'], fault);
  expect(mails.toSorted()).toEqual(Array.from({ length: orderCount }, (_, at) => `order ${at}`).sort());
});

test('a machine that returns from a freeze repeats only the events that it had begun', async () => {
  const mails = await sendOrders(['topics'], async (mesh) => {
    await mesh.freeze(2);
    await mesh.sleep(60_000);
    await mesh.thaw(2);
  });

  const repeated = mails.filter((order, at) => mails.indexOf(order) !== at);
  expect(new Set(mails).size).toBe(orderCount);
  expect(repeated.filter((order) => Number(order.split(' ')[1]) >= 10)).toEqual([]);
});
