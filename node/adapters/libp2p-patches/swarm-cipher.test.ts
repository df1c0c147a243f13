import { randomBytes } from 'node:crypto';
import { preSharedKey } from '@libp2p/pnet';
import { multiaddrConnectionPair } from '@libp2p/utils';
import { expect, test, vi } from 'vitest';
import { protectWithSwarmKey } from './swarm-cipher.ts';

const key = randomBytes(32);
const patched = protectWithSwarmKey(key)();
const stock = preSharedKey({ psk: Buffer.from(`/key/swarm/psk/1.0.0/\n/base16/\n${key.toString('hex')}`) })();

interface Box {
  readonly outboundXor: { readonly _xor: { readonly _pointer: number } };
}

async function connect(protector: typeof stock, other: typeof stock) {
  const [near, far] = multiaddrConnectionPair({ delay: 0 });
  return Promise.all([protector.protect(near), other.protect(far)]);
}

/** The address of the next cipher in the shared memory. */
async function findFreePlace(): Promise<number> {
  const [box] = await connect(stock, stock);
  return (box as unknown as Box).outboundXor._xor._pointer;
}

test('packets of any size pass between a patched and a stock cipher', async () => {
  const ends = await connect(patched, stock);
  for (const [sender, receiver] of [ends, ends.toReversed()]) {
    const packets = [1, 63, 16_384, 16_385, 7, 70_001].map((size) => randomBytes(size));
    const received: Uint8Array[] = [];
    receiver!.addEventListener('message', ({ data }) => received.push(data.subarray()));
    for (const packet of packets) sender!.send(packet);
    await expect.poll(() => Buffer.concat(received).equals(Buffer.concat(packets))).toBe(true);
  }
});

test.each([
  { name: 'upstream keeps', protector: stock, isFreed: false },
  { name: 'the patch frees', protector: patched, isFreed: true },
])('$name the ciphers of ended connections', async ({ protector, isFreed }) => {
  const count = 20;
  const before = await findFreePlace();
  for (let at = 0; at < count; at++) {
    for (const box of await connect(protector, protector)) box.abort(new Error('ended'));
  }
  expect((await findFreePlace()) - before < count * 64).toBe(isFreed);
});

test('a large packet does not grow the shared memory', async () => {
  const grow = vi.spyOn(WebAssembly.Memory.prototype, 'grow');
  const [box] = await connect(patched, patched);
  box.send(new Uint8Array(2 ** 20));
  box.abort(new Error('ended'));
  expect(grow).not.toHaveBeenCalled();
});
