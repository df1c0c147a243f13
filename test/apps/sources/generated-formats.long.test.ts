/** Prints what becomes of 20,000 generated formats that nobody has declared. */
import { expect, test } from 'vitest';
import { judgeFormats } from './generated-formats.ts';
import { hasWebServers } from './web-servers.ts';

const firstSeed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const seedCount = 50;

test.skipIf(!hasWebServers)(
  'no field of a generated log_format is wrong without a gap or a notice',
  async () => {
    const rounds = await Array.fromAsync({ length: seedCount }, (_, at) => judgeFormats(firstSeed + at));
    const undeclared = rounds.flat().filter(({ isDeclared }) => !isDeclared);

    console.log('distinct formats', new Set(undeclared.map(({ format }) => format)).size);
    for (const [verdict, own] of Map.groupBy(undeclared, (result) => result.verdict)) {
      console.log(verdict, own.length);
    }
    expect(rounds.flat().filter(({ verdict }) => verdict === 'wrong')).toEqual([]);
  },
  1_800_000,
);
