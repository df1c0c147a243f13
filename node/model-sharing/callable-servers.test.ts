import { expect, test } from 'vitest';
import { toReaderKey } from '../../protocol/models/shared-models.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { createCallableServers } from './callable-servers.ts';
import type { Caller, CallerIdentities } from './callers.ts';
import type { CatalogEntry } from './catalog.ts';

/** A token's hash and a payer's pass stand for the name of their person. */
const peer = { tokens: { payers: { read: (name?: string) => name && { name } } } } as unknown as MeshPeer;
const identities = {
  sign: ({ hash }: Caller['access']) => ({ signer: hash }),
  resolve: (person: string) => ({ agent: person, signer: person, person, groups: [] }),
  admitsPayer: ({ audience }: CatalogEntry['rule'], payer?: string) =>
    audience === undefined || payer === undefined || audience.includes(payer),
} as unknown as CallerIdentities;

const ada = { access: { hash: 'ada' } as Caller['access'] };
const bob = { access: { hash: 'bob' } as Caller['access'] };
const forAda = { rule: { audience: ['ada'] } };
const down = { isDown: true };

function server(name: string, more: Partial<CatalogEntry> = {}): CatalogEntry {
  const credential = { signer: 'node', agent: crypto.randomUUID() };
  return { credential, rule: {}, model: { name }, ...more } as CatalogEntry;
}

const open = (catalog: readonly CatalogEntry[]) => createCallableServers(peer, identities, () => catalog);

test.each(['qwen', 'qwen:latest', 'mesh/qwen'])('the name %s finds the servers of that model', (name) => {
  const qwen = server('qwen:latest');

  expect(open([server('llama'), qwen]).find(name, ada)).toMatchObject({ usable: [qwen], hasOllama: true });
});

test('a server is usable if it is up, admits the caller and the payer, and may read the prompt', () => {
  const common = server('qwen');
  const own = server('qwen', forAda);
  const catalog = [server('qwen', down), common, own];
  const { find } = open(catalog);

  expect(find('qwen', ada)).toMatchObject({ usable: [common, own], known: catalog });
  expect(find('qwen', bob)).toMatchObject({ usable: [common], known: catalog });
  expect(find('qwen', { ...ada, payer: 'bob' }).usable).toEqual([common]);
  expect(find('qwen', { ...ada, readers: [toReaderKey(own)] }).usable).toEqual([own]);
});

test.each([
  ['the first usable one', [server('a', forAda), server('b', down), server('c'), server('d')], 'c'],
  ['one that is down, if none is usable', [server('a', forAda), server('b', down)], 'b'],
  ["another person's, if the caller has none", [server('a', forAda)], 'a'],
  ['never one for embeddings', [server('nomic-embed-text')], undefined],
])('the chat model is %s', (_, catalog, name) => {
  expect(open(catalog).find(undefined, bob).chatModel).toBe(name);
});

test('the list of usable servers stays the same object until they change', () => {
  const first = server('qwen');
  const second = server('qwen');
  let catalog = [first];
  const { find } = createCallableServers(peer, identities, () => catalog);
  const { usable } = find('qwen', ada);

  catalog = [first, server('llama')];
  expect(find('qwen', ada).usable).toBe(usable);

  catalog = [first, second];
  expect(find('qwen', ada)).toMatchObject({ usable: [first, second], models: [{ name: 'qwen' }] });
});
