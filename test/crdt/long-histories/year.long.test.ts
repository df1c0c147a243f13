/**
 * The last month of a year costs what the third did. `AMPMESH_TEST_ROUNDS` sets the number of rounds. With
 * `AMPMESH_TEST_TEAM_EVERY=10`, only every tenth round has the coalition and the vote, which take most of the time.
 */
import { writeSync } from 'node:fs';
import { expect, test } from 'vitest';
import { playMesh } from './aging-mesh.ts';
import { readDocument } from './answers.ts';
import { fields, readingOf } from './farm.ts';
import { nodeCount, Year } from './year.ts';

const roundCount = Number(process.env.AMPMESH_TEST_ROUNDS ?? 25_000);
const teamEvery = Number(process.env.AMPMESH_TEST_TEAM_EVERY ?? 1);
const comparedMonths = [3, 12];
/** The test runner would hold lines back until the end. */
const report = (figures: object) => writeSync(1, `${JSON.stringify(figures)}\n`);

test('a farm runs for a year without a failure, at a level cost', { timeout: 7_200_000 }, () =>
  playMesh({ nodes: nodeCount, isOnDisk: true }, async (mesh) => {
    const year = new Year(mesh, roundCount, teamEvery);
    const space = await year.begin();
    const measured = [];

    for (let month = 1; month <= 12; month++) {
      const costs = await year.playMonth(month);
      report({ month, ...costs, store: year.measureStore() });
      expect([...year.failures, ...mesh.errors].slice(0, 5)).toEqual([]);

      const latest = fields.map((_, back) => readingOf(year.round - 1 - back)).sort();
      for (const node of year.hosts) expect(mesh.standing(node)).toEqual(latest);
      expect(readDocument(mesh.space(1, space))).toEqual({ round: year.round - 1 });
      if (!comparedMonths.includes(month)) continue;

      const { standing, ...sizes } = await year.measureDownload(month);
      report(sizes);
      expect(standing).toEqual(latest);
      measured.push({ ...costs, ...sizes });
    }

    // CPU time depends on the machine's load, so it is only reported.
    const [third, last] = measured;
    report({ cpuRatio: last!.cpuMs / third!.cpuMs });
    for (const name of ['heapBytes', 'idleBytes', 'downloadBytes'] as const) {
      expect.soft(last![name] / third![name], name).toBeLessThan(1.2);
    }
  }),
);
