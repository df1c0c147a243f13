import { expect, test } from 'vitest';
import { readModelShare } from './share-flags.ts';

test.each(['3,15,cacheRead=0.3', '3, 15, 0.3'])(
  '--price %s gives cached input its own price',
  async (price) => {
    expect((await readModelShare('vllm', { price })).settings.price).toEqual({
      in: 3,
      out: 15,
      cacheRead: 0.3,
    });
  },
);

test.each(['3', '3,15,cached=1', '3,15,cacheRead=', '3,15,cacheRead=-1'])(
  '--price %s is refused',
  async (price) => {
    await expect(readModelShare('vllm', { price })).rejects.toMatchObject({ code: 'AMP-1502' });
  },
);

test('--price with one number asks for two', async () => {
  await expect(readModelShare('vllm', { price: '3' })).rejects.toThrow(/two numbers.*3,15/);
});
