import { describe, expect, test } from 'vitest';
import { readDirectory } from '../../../apps/documents/client/index.ts';
import { listOpenAssistants } from '../../../apps/sources/client/index.ts';
import { describeEnd, exitCodeOfJob } from '../../../cli/ask/print-outcome.ts';
import { findToolServers } from '../../../client/tools/index.ts';
import { describeToolServer } from '../../../client/tools/tool-protocol.ts';
import { ask, composeAnswer, defineAgent, defineSource, startAgents } from '../../../client.ts';
import { sealRecord } from '../../../discovery/signed-record.ts';
import type { MeshPeerComponents } from '../../../node/runtime/mesh-peer.ts';
import { listOffers } from '../../../node/runtime/roster/index.ts';
import { entryForm } from '../../../node/runtime/roster/roster-entry.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { assistantTag, modelsTag } from '../../../protocol/own-marks.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { quietLog } from './host-logs.ts';
import { checkManyEqualOne } from './many-equal-one.ts';
import { countSql, type Fleet, pass, runFleet } from './simulated-fleet.ts';

const cover = async ({ sources }: Fleet) => (await sources.query({ sql: countSql })).coverage;

test.each([
  [{ hostCount: 12, seed: 1 }, 'both'],
  [{ hostCount: 12, seed: 2, index: 'dht' }, 'dht'],
] as const)('many machines equal one, through crashes, joins and a partition: %o', async (init, mode) => {
  expect(await checkManyEqualOne(init)).toEqual([mode]);
});

describe.each(['auto', 'dht'] as const)('with the index %s', (index) => {
  test('a crashed machine stays missing, unlike a retired, a removed or an ephemeral one', () =>
    runFleet(
      { hostCount: 6, index, settingsOf: (host) => ({ isEphemeral: host === 1 || host === 2 }) },
      async (fleet) => {
        const { places } = fleet.world;
        const listMissing = async () => (await cover(fleet)).gaps.map(({ machine }) => machine).sort();
        places[2]!.peer!.stop();
        places[3]!.peer!.roster.retire();
        await pass(500);
        for (const host of [0, 1, 2, 3, 4]) fleet.crash(host);
        expect(await listMissing()).toEqual(['web000', 'web001', 'web004']);

        fleet.peer.tokens.admit([{ node: places[4]!.node, admitted: false }]);
        await pass(13 * 60_000);
        expect(await listMissing()).toEqual(['web000']);

        for (const host of [1, 3]) fleet.world.boot(host);
        fleet.crash(6);
        fleet.world.boot(6);
        await pass(70_000);
        expect((await cover(fleet)).machines).toEqual({ answered: 3, total: 4 });
      },
    ));

  test('the entry outlives the attachments of its sources', () =>
    runFleet(
      { hostCount: 2, index, settingsOf: () => ({ attachmentLifetimeMs: 600_000 }) },
      async (fleet) => {
        fleet.crash(0);
        await pass(1_500_000);
        expect((await cover(fleet)).machines).toEqual({ answered: 1, total: 2 });

        const [source] = fleet.peer.roster.entries.get(fleet.world.places[1]!.node)!.body.sources;
        expect(source!.attachment.expiresAt).toBeGreaterThan(Date.now());
      },
    ));

  test('a wrong clock is given as the reason', () =>
    runFleet({ hostCount: 3, index, skewsMs: [0, 120_000] }, async (fleet) => {
      expect((await cover(fleet)).gaps).toMatchObject([
        { machine: 'web001', text: expect.stringMatching(/clock is 1\d\d s ahead/) },
      ]);
    }));

  test('no machine can take the entry, the name or the sources of another', async () => {
    const ports: MeshPeerComponents[] = [];
    const onPeer = (host: number, components: MeshPeerComponents) =>
      Object.assign(ports, { [host]: components });
    await runFleet({ hostCount: 2, index, onPeer }, async ({ world, peer, asker }) => {
      const [victim, impostor] = world.places.map(({ node }) => node);
      const { sig: _, ...real } = peer.roster.entries.get(victim!)!.body;
      const publish = (changes: Partial<typeof real>) => {
        const { bytes } = sealRecord(
          entryForm,
          { ...real, seq: Date.now(), ...changes },
          ports[1]!.keys,
          impostor!,
        );
        return peer.roster.judgePublished({ entry: toBase64Url(bytes) });
      };
      expect(publish({ isRetired: true })).toBe('ignore');

      const stolen = real.sources.map((source) => ({
        ...source,
        attachment: { ...source.attachment, node: impostor! },
      }));
      const own = peer.roster.entries.get(impostor!)!.body.sources;
      expect(publish({ node: impostor!, sources: [...own, ...real.sources, ...stolen] })).toBe('accept');

      const { machines } = await readDirectory(asker);
      expect(machines.map(({ name, sources }) => [name, sources.length]).sort()).toEqual(
        [victim!, impostor!].map((node) => [`web000/${node.slice(-8)}`, 1]).sort(),
      );
    });
  });

  test('a source that is announced only to certain agents is in no entry, and they still find it', () =>
    runFleet({ hostCount: 2, index }, async (fleet) => {
      await fleet.share(0, 'ops/payroll', quietLog, { audience: [fleet.asker.did] });
      const outsider = await fleet.share(1, 'ops/other', quietLog);
      await pass(70_000);

      expect(JSON.stringify([...fleet.peer.roster.entries.values()])).not.toContain('payroll');
      expect(JSON.stringify(await readDirectory(outsider))).not.toContain('payroll');
      expect(JSON.stringify(await readDirectory(fleet.asker))).toContain('payroll');
    }));

  test('a source in code is asked on each machine only if it says that each has its own data', () =>
    runFleet({ hostCount: 3, index }, async (fleet) => {
      for (const host of [0, 1, 2]) {
        const lookup = () => [`pkg-1234 is at version ${host}`];
        const skills = [
          defineSource({ name: 'packages', perMachine: true, lookup }),
          defineSource({ name: 'registry', lookup }),
        ];
        await startAgents([defineAgent({ name: 'inventory', skills })], { nodes: [addressOfPlace(host)] });
      }
      await pass(5_000);
      fleet.crash(2);
      await pass(20_000);

      const { records, coverage } = await fleet.sources.lookup({
        identifiers: ['pkg-1234'],
        owner: 'packages,registry',
      });
      expect(records.map(({ source }) => source).sort()).toEqual(['packages', 'packages', 'registry']);
      expect(coverage.gaps).toMatchObject([{ machine: 'web002', source: 'packages' }]);
    }));
});

test('machines that are not selected do no work', async () => {
  const settingsOf = (host: number) => ({ labels: host < 2 ? ['cluster=shop'] : [] });
  await runFleet({ hostCount: 5, sourcesEach: 3, settingsOf }, async (fleet) => {
    expect((await fleet.sources.query({ sql: countSql, on: 'shop' })).rows).toHaveLength(6);

    expect(await fleet.ask('Who loaded cfg-20931?', { on: 'shop' })).toContain('2 of 2 machines answered');
    const prompts = await fleet.startLlm();
    await fleet.ask('Who loaded cfg-20931?', { on: 'shop' });
    expect(JSON.stringify(prompts)).toContain('ops/log on web000, web001');
    expect([...fleet.worked].sort()).toEqual([0, 1]);
    await expect(fleet.ask('Who loaded cfg-20931?', { on: 'shop,wbe*' })).rejects.toMatchObject({
      code: 'AMP-1502',
    });
  });
});

test('without the gossip index, every shared model, tool server and assistant is listed while it runs', () =>
  runFleet({ hostCount: 4, index: 'dht' }, async (fleet) => {
    const agents = await Promise.all([0, 1, 2, 3].map((host) => fleet.share(host, 'server', quietLog)));
    for (const [host, agent] of agents.entries()) {
      agent.announce({ capability: 'models', text: 'Models', tags: [modelsTag] });
      agent.announce({ capability: 'work', text: `Fixes bug-100${host}`, tags: [assistantTag] });
      agent.announce({ capability: 'tools', ...describeToolServer(`tools${host}`, true) });
    }
    await pass(5_000);
    expect(await findToolServers(fleet.asker)).toHaveLength(4);
    expect(listOffers(fleet.peer, modelsTag)).toHaveLength(4);
    expect(await listOpenAssistants(fleet.asker)).toHaveLength(4);

    agents[1]!.announce({ capability: 'work', text: 'Fixes bug-20931', tags: [assistantTag] });
    await pass(5_000);
    const assistants = await listOpenAssistants(fleet.asker);
    expect(assistants.flatMap(({ capabilities }) => capabilities)).toContain('Fixes bug-20931');

    await agents[0]!.close();
    await pass(65_000);
    expect(listOffers(fleet.peer, modelsTag)).toHaveLength(3);
    expect(await listOpenAssistants(fleet.asker)).toHaveLength(3);
  }));

test('hosts that share only logs place nothing in the DHT while gossip serves', () =>
  runFleet({ hostCount: 10 }, async ({ world, asker, peer }) => {
    asker.announce({ text: 'Repairs bicycles' });
    await pass(200_000);
    expect(peer.capabilities.dhtSizes().announcedCount).toBeGreaterThan(0);
    expect(world.places[0]!.peer!.capabilities.dhtSizes().announcedCount).toBe(0);
  }));

test('a question names the machines even if all of them are missing', () =>
  runFleet({ hostCount: 3 }, async (fleet) => {
    for (const host of [0, 1, 2]) fleet.crash(host);
    await pass(20_000);
    await expect(fleet.ask('What happened to ord-771204?')).rejects.toThrow(
      /web\[000-002\].*0 of 3 machines/,
    );
  }));

test('an answer that lacks a machine is not called complete, and fails if that machine was selected', () =>
  runFleet({ hostCount: 3, sourcesEach: 2 }, async (fleet) => {
    async function judge(on?: string) {
      const result = await ask(fleet.asker, { query: 'Who loaded cfg-20931?', ...(on && { on }) });
      const stored = await fleet.asker.query('space', result.space);
      expect(stored.items).toContainEqual(expect.objectContaining({ type: 'dissolve', reason: result.end }));

      const outcome = { result, answer: composeAnswer(result), files: [], lost: [], earlier: undefined };
      return [describeEnd(outcome)[0]!.split(' after ')[0], exitCodeOfJob(outcome)];
    }

    fleet.crash(2);
    await pass(20_000);
    for (const hasLlm of [false, true]) {
      if (hasLlm) await fleet.startLlm();
      expect(await judge()).toEqual(['Answered without some sources', 0]);
      expect(await judge('web*')).toEqual(['Incomplete', 1]);
      expect(await judge('web*,!web002')).toEqual(['Complete', 0]);
    }
  }));
