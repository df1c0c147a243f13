import { expect, test } from 'vitest';
import { type StoreCall, StoreCaller, type WorkStore } from './work-store.ts';

test('a problem ends only with the success of a call that began after it', async () => {
  const effects: StoreCall[] = [];
  const caller = new StoreCaller((effect) => effects.push(effect));
  const begin = (run: () => Promise<unknown>) => caller.call(run, () => undefined);
  async function finishOldest(): Promise<string | undefined> {
    const deliver = await effects.shift()!.run({} as WorkStore);
    deliver();
    return caller.problem;
  }

  begin(() => Promise.reject(new Error('wrong settings')));
  begin(() => Promise.resolve(true));
  expect(await finishOldest()).toBe('wrong settings');
  expect(await finishOldest()).toBe('wrong settings');

  begin(() => Promise.resolve(true));
  expect(await finishOldest()).toBeUndefined();
});
