/** Writes the signed log of a large graph straight into a node's store, which is much quicker than through agents. */
import { randomBytes, sign } from 'node:crypto';
import { join } from 'node:path';
import {
  clientOfEpoch,
  type Edit,
  frameName,
  frameSigningBytes,
  sealFrame,
  writeUpdate,
} from '../../../crdt/frames/index.ts';
import { persistFrame } from '../../../crdt/replica/index.ts';
import { ClaimTexts, saltBytes, type TextRows, textBucket } from '../../../crdt/texts/index.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { meshIdOf } from '../../../node/runtime/core/index.ts';
import type { Write } from '../../../protocol/ports.ts';
import { hash, makeWriter, mesh as meshName, space } from './graph-workload.ts';

/** As in a compacted log. An agent's own writes have a frame each, which takes more disk. */
const claimsPerFrame = 25;
const authorCount = 20;
const rowsPerCommit = 100_000;

const things = ['pump', 'valve', 'boiler', 'crane', 'compressor', 'turbine', 'forklift'];
const towns = ['Porto', 'Oslo', 'Graz', 'Leeds', 'Turin', 'Ghent', 'Lyon', 'Basel', 'Cork', 'Riga', 'Split'];
const events = [
  'was moved to the north hall',
  'leaks oil',
  'passed its inspection',
  'needs a new belt',
  'is too loud',
];

export const serialOf = (n: number) => `U-${10_000 + n}`;
export const thingOf = (n: number) => things[n % things.length]!;
export const equipmentText = (n: number) =>
  `The ${thingOf(n)} ${serialOf(n)} in ${towns[n % towns.length]} ${events[n % events.length]}.`;

/** Writes erasable claims, each with a relation from claim `n >> 3`. Every tenth has a value. Returns their ids. */
export function writeLargeLog(data: string, count: number): (n: number) => string {
  const mesh = meshIdOf({ hash }, meshName, '');
  const chains = Array.from({ length: authorCount }, () => ({
    ...makeWriter(),
    epoch: randomBytes(16).toString('hex'),
    seq: 0,
    prev: '',
  }));
  const chainOf = (n: number) => chains[Math.floor(n / claimsPerFrame) % authorCount]!;
  const nameOf = (n: number) => String(n).padStart(36, '0');
  const idOf = (n: number) => `${chainOf(n).did}/${nameOf(n)}`;
  const startAtMs = Date.now() - 1_000 * count;

  const writes: Write[] = [];
  const rows: Pick<TextRows, 'put'> = {
    put: ({ name }, _, value) => writes.push({ bucket: textBucket, key: `${space}/${name}`, value }),
  };
  const texts = new ClaimTexts({ rows: rows as TextRows, hash, nowMs: Date.now, isErased: () => false });

  function editsOf(n: number, at: number): Edit[] {
    const value = n % 10 === 0 && { subject: serialOf(n), predicate: 'hours', value: n };
    const stub = texts.seal(
      idOf(n),
      { type: 'fact', text: equipmentText(n), at, ...value },
      randomBytes(saltBytes),
    );
    return [
      { key: `e/${nameOf(n)}`, value: stub },
      { key: `r/${nameOf(n).slice(-16)}`, value: { kind: 'supplies', from: idOf(n >> 3), to: idOf(n), at } },
    ];
  }

  const store = openSqliteStore({ file: join(data, 'node.sqlite') });
  for (let first = 0; first < count; first += claimsPerFrame) {
    const chain = chainOf(first);
    const { did: author, epoch, seq, prev } = chain;
    const at = startAtMs + 1_000 * first;
    const edits = Array.from({ length: claimsPerFrame }, (_, n) => editsOf(first + n, at)).flat();
    texts.keep(edits.map((edit) => ({ ...edit, author })));

    const update = writeUpdate(
      { client: clientOfEpoch(epoch), endClock: seq * edits.length, find: () => undefined },
      edits,
    )!;
    const content = { mesh, space, author, epoch, seq, prev, members: '0', at, update };
    const frame = sealFrame(content, sign(null, frameSigningBytes(content), chain.privateKey), hash);
    chain.seq += 1;
    chain.prev = frameName(frame);

    writes.push(persistFrame(frame, hash));
    if (writes.length >= rowsPerCommit) store.commit(writes.splice(0));
  }

  store.commit(writes);
  store.close();
  return idOf;
}
