/** A real small LLM answers through `ask`. `AMPMESH_TEST_LLM` has its server's URL and its name, separated by a space. */

import { expect, onTestFinished, test } from 'vitest';
import { namedLlm } from '../../../harness/real-llm.ts';
import { makeFolder } from '../local-share.ts';
import { openOracle } from './one-database.ts';
import { createMachines, questions, startQuestionMesh } from './question-mesh.ts';

const { url, name } = namedLlm ?? {};

test.skipIf(url === undefined)(
  'it gets at least half of the questions right',
  async () => {
    const oracle = await openOracle();
    const machines = createMachines(makeFolder());
    onTestFinished(async () => {
      for (const machine of machines.values()) await machine.try('down');
    });
    const office = await startQuestionMesh(machines, oracle);
    await office.run(
      'add',
      office.write(
        'clerk.yaml',
        JSON.stringify({ can: 'Answers questions', model: { url, name, silence: 900 } }),
      ),
    );
    await office.untilOutput(/clerk/, 'agents');

    let rightCount = 0;
    for (const [question, sql] of questions) {
      const expected = (await oracle.query(sql)).rows[0]![0];
      const { out, said } = await office.try('ask', question, '--timeout', '420');
      const firstRow = /```text\n.*\n(.*)/.exec(out)?.[1]?.split('\t') ?? [];
      const isRight = firstRow.some(
        (cell) => cell === expected || Math.abs(Number(cell) - Number(expected)) < 0.01,
      );
      if (isRight) rightCount += 1;
      console.log(JSON.stringify({ question, expected, isRight, output: said }));
    }
    // These need no statement.
    for (const question of ['Why is the disk full?', 'What should we do about the upstream timeouts?']) {
      console.log(question, (await office.try('ask', question, '--timeout', '150')).said);
    }
    expect(rightCount).toBeGreaterThanOrEqual(questions.length / 2);
  },
  7_200_000,
);
