/** Runs the README's program, and a batch of its skill, on a machine whose service is up. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { fromRoot } from '../harness/integration-mesh.ts';
import type { ServiceMachine } from '../harness/service-machine.ts';

/** @param ampmesh runs the installed command in the machine's home, and returns its output */
export async function expectSurveyAndBatch(
  machine: ServiceMachine,
  ampmesh: (...words: string[]) => Promise<string>,
): Promise<void> {
  machine.write('farm/survey.ts', readFileSync(fromRoot('examples/agents/survey.ts')));
  await ampmesh('add', 'farm/survey.ts');
  await expect.poll(() => ampmesh('logs', 'survey'), { interval: 2_000 }).toContain('water: yes');

  machine.write('fields.txt', 'north\nsouth\n');
  expect(await ampmesh('call', 'probe', '--each', 'fields.txt')).toMatch(
    /The north field is dry.*The south field is dry/s,
  );
  await ampmesh('remove', 'survey');
}
