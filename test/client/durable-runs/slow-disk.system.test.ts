/** Runs the tests of replay again, on disks whose writes take longer than LLM clients wait for the end of a stream. */
import { afterAll, beforeAll, describe } from 'vitest';
import { disk } from './disk.ts';

beforeAll(() => void Object.assign(disk, { commitMs: 120 }));
afterAll(() => void Object.assign(disk, { commitMs: 0 }));

describe.each(['replay', 'steps', 'undo', 'model-replies', 'kills', 'disturbed'])('%s', async (name) => {
  await import(/* @vite-ignore */ `./${name}.test.ts?slow`);
});
