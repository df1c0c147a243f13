/** Ten steps on five nodes as processes, with `kill -9` of a random one every 5 s. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connectAgent, createAgentKey, openFlows, serveWork } from '../../../client.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { listStores, openStore, untilRedundant } from '../../node/queues/stores.ts';
import { isLong } from '../../tiers.ts';
import { domains, findFaults, tenSteps } from './ten-steps.ts';

/** Runs at once, each with its step that fails. */
const failings = [undefined, undefined, 9, 9, 6];

/** The long tier kills until the runs have ended. */
const killsMax = 12;

test.each(isLong ? await listStores() : (['raft'] as const))(
  '%s: each step is done, accepted and undone once',
  async (kind) => {
    const mesh = nodesAsProcesses();
    const { flags, stop } = await openStore(kind, mesh.folder);
    const restarts = new Map<number, Promise<unknown>>();
    let timer: NodeJS.Timeout | undefined;
    onTestFinished(async () => {
      clearInterval(timer);
      await Promise.allSettled(restarts.values());
      await stop();
      await mesh.stop();
    });
    for (let at = 0; at < 5; at++) await mesh.start({ flags, port: (await findFreePorts(1))[0]! });
    async function attach(first: number, can?: string) {
      const nodes = [...mesh.nodes.slice(first), ...mesh.nodes.slice(0, first)].map((node) => ({
        url: node.agentUrl,
        token: node.agentToken,
      }));
      const agent = await connectAgent({
        nodes,
        name: `a${first}`,
        key: await createAgentKey(),
        reconnectMs: 600_000,
        capabilities: can ? [{ text: can }] : [],
      });
      onTestFinished(agent.close);
      return agent;
    }
    const actions = failings.map((): string[] => []);
    for (const [at, can] of domains.entries()) {
      serveWork(await attach(at, can), {
        async work({ content }) {
          const { task, given } = content as { task: string; given: { run: number } };
          const place = actions[given.run]!.push(task) - 1;
          await sleep(2_000);
          if (task === `do ${failings[given.run]}`) throw new Error('planted');
          return `${place}`;
        },
      });
    }
    const owner = await attach(4);
    const patient = { timeoutMs: 600_000 };
    await untilRedundant(owner, 5);
    const flows = openFlows(owner, patient);
    const random = RandomStream.fromSeed(1);
    const startMs = Date.now();
    let kills = 0;
    function killAndRestart(at: number): void {
      kills += 1;
      restarts.set(
        at,
        mesh.nodes[at]!.kill()
          .then(() => mesh.restart(at))
          .then(() => restarts.delete(at)),
      );
    }
    const ids = await Promise.all(failings.map((_, run) => flows.start(tenSteps, { set: { run } })));
    // Random kills may miss every runner, so the first kill hits one. A runner has the name of its node.
    let runnerAt = -1;
    await until(async () => {
      const { lease } = (await flows.show(ids[0]!)).task;
      runnerAt = mesh.nodes.findIndex((_, at) => lease?.name === `n${at}`);
      return runnerAt >= 0;
    });
    killAndRestart(runnerAt);
    timer = setInterval(() => {
      const up = [...mesh.nodes.keys()].filter((at) => !restarts.has(at));
      // On a busy machine, further kills would only keep the mesh without a majority.
      if (up.length > (isLong ? 0 : 4) && (isLong || kills < killsMax)) {
        killAndRestart(up[random.below(up.length)]!);
      }
    }, 5_000);
    const runs = await Promise.all(ids.map((id) => flows.result(id)));
    const takeovers = runs.reduce((sum, { task }) => sum + task.attempts.length - 1, 0);
    console.log({
      seconds: (Date.now() - startMs) / 1_000,
      kills,
      takeovers,
      actions: actions.map((all) => all.join()),
    });
    expect(runs.flatMap((shown, run) => findFaults(shown, actions[run]!, failings[run]))).toEqual([]);
    expect(takeovers).toBeGreaterThan(0);
  },
  900_000,
);
