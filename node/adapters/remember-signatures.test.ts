import { expect, test, vi } from 'vitest';
import { createSimDisk, createSimRng } from '../../sim/shell/index.ts';
import { createEd25519Keys } from './ed25519-keys.ts';
import { rememberSignatures } from './remember-signatures.ts';

test('a signature is verified once, and vouches for no other signer or text', () => {
  const plain = createEd25519Keys({ store: createSimDisk().open(), rng: createSimRng(1) });
  const verify = vi.fn(plain.verify);
  const keys = rememberSignatures({ ...plain, verify });
  const signer = keys.create();
  const text = Buffer.from('text');
  const signature = keys.sign(signer, text);

  expect([keys.verify(signer, text, signature), keys.verify(signer, text, signature)]).toEqual([true, true]);
  expect(verify).toHaveBeenCalledOnce();

  expect([
    keys.verify(keys.create(), text, signature),
    keys.verify(signer, Buffer.from('test'), signature),
    keys.verify(signer, text, signature.toReversed()),
    keys.verify(signer, text.subarray(1), Buffer.concat([signature, text.subarray(0, 1)])),
  ]).toEqual([false, false, false, false]);
});
