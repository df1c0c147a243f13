/** A node whose last member of a space has left offers its frames until a holder confirms them. */
import { expect, test, vi } from 'vitest';
import { FrameHandover } from '../../../node/runtime/graph/moves/frame-handover.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { attachmentOf, idOf, nodeOf, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const id = idOf(1) as SpaceId;
const headOf = (author: number, seq = 3) => ({
  author: standInDid(author),
  epoch: 'e'.repeat(32),
  seq,
  hash: 'a'.repeat(64),
});

/** Agent 1 is the member, and has been on nodes 0 and 4. Nodes 1 to 3 hold the space. */
function openHandover({
  heads = [headOf(1)],
  isOpen = true,
  isOurs = false,
  isClosed = false,
  isSigned = true,
} = {}) {
  const { core, run } = openLoneCore();
  const state = { isOurs };
  const close = vi.fn();
  const space = {
    give: vi.fn(),
    replica: { heads: () => heads, lacks: (_author: string, _epoch: string, seq: number) => seq > 3 },
  };
  const spaces = new Map(isOpen ? [[id, space]] : []);
  const attachments = [attachmentOf(1, 0), attachmentOf(1, 4)];

  const handover = new FrameHandover(
    partial({
      core,
      spaces,
      close,
      vouchers: {
        findLatest: (_: string, node: string) => attachments.find((attachment) => attachment.node === node),
        admitAttachments: () => isSigned,
      },
      membersOf: () => ({ closed: isClosed, members: [{ agent: standInDid(1) }] }),
      holders: () => [1, 2, 3].map(nodeOf),
      isOurs: () => state.isOurs,
      tryOpen: () => spaces.set(id, space).get(id),
    }),
  );
  handover.review(id);

  const confirm = (node: number, held = heads) =>
    handover.onPacket(nodeOf(node), { kind: 'handover-done', space: id, heads: held });
  const offer = (attachment: object) =>
    handover.onPacket(
      nodeOf(4),
      partial({ kind: 'handover', space: id, heads: [headOf(1), headOf(2, 4)], attachment }),
    );

  return { handover, run, state, space, close, confirm, offer };
}

test('offers go to the holders in turn, after pauses that double up to ten minutes', () => {
  const { handover, run } = openHandover();

  for (const [at, seconds] of [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600].entries()) {
    expect(run(seconds * 1_000 - 1)).toEqual([]);
    expect(run(1)).toMatchObject([{ to: nodeOf(1 + (at % 3)) }]);
  }

  handover.review(id);
  expect(run(1_000)).toHaveLength(1);
});

test('all epochs with a frame are offered, 64 at a time', () => {
  const heads = Array.from({ length: 65 }, (_, at) => headOf(at, 0));
  const { run, confirm } = openHandover({ heads: [...heads, headOf(99, -1)] });

  expect(run(1_000)).toMatchObject([{ body: { heads: heads.slice(0, 64) } }]);
  confirm(1, heads.slice(0, 64));
  expect(run(1_000)).toMatchObject([{ body: { heads: heads.slice(64) } }]);
});

test('neither a stranger nor an earlier head confirms an offer', () => {
  const { run, confirm } = openHandover();
  confirm(9);
  confirm(1, [headOf(1, 2)]);

  expect(run(1_000)).toHaveLength(1);
});

test.for([true, false])(
  'a confirmation ends the offers, and leaves the space open as before: %s',
  (isOpen) => {
    const { run, confirm, close } = openHandover({ isOpen });
    confirm(1);

    expect(run(60_000)).toEqual([]);
    expect(close).toHaveBeenCalledTimes(isOpen ? 0 : 1);
  },
);

test('confirmed frames are offered again only after a member has come and gone', () => {
  const { handover, run, confirm, state } = openHandover();
  confirm(1);
  run(1_000);
  handover.review(id);
  expect(run(1_000)).toEqual([]);

  for (const isOurs of [true, false]) {
    state.isOurs = isOurs;
    handover.review(id);
  }
  expect(run(1_000)).toHaveLength(1);
});

test('a member’s return ends the offers, and keeps the space open', () => {
  const { run, state, close } = openHandover({ isOpen: false });
  state.isOurs = true;

  expect(run(60_000)).toEqual([]);
  expect(close).not.toHaveBeenCalled();
});

test('a dissolved space is not handed over', () => {
  expect(openHandover({ isClosed: true }).run(60_000)).toEqual([]);
});

test('a holder confirms what it has, and fetches the rest', () => {
  const { run, offer, space } = openHandover({ isOurs: true });
  offer(attachmentOf(1, 4));

  expect(run()).toMatchObject([{ to: nodeOf(4), body: { kind: 'handover-done', heads: [headOf(1)] } }]);
  expect(space.give.mock.calls).toMatchObject([[{ summary: { heads: [headOf(2, 4)], isReply: true } }]]);
});

test.for([
  ['its agent is no member', attachmentOf(2, 4), {}],
  ['its proof is that of another node', attachmentOf(1, 5), {}],
  ['its proof has a bad signature', attachmentOf(1, 4), { isSigned: false }],
  ['the space is dissolved', attachmentOf(1, 4), { isClosed: true }],
  ['the receiver has no member', attachmentOf(1, 4), { isOurs: false }],
] as const)('an offer is ignored if %s', ([, attachment, options]) => {
  const { run, offer, space } = openHandover({ isOurs: true, ...options });
  offer(attachment);

  expect(run()).toEqual([]);
  expect(space.give).not.toHaveBeenCalled();
});

test.for([
  { isOurs: false, admitted: ['ranges from 1'] },
  { isOurs: true, admitted: ['page from 4'] },
])('frames flow only from a former holder to a current one: $admitted', ({ isOurs, admitted }) => {
  const { handover } = openHandover({ isOurs });
  const listAdmitted = (kind: string) =>
    [1, 4, 9]
      .filter((node) => handover.admits(nodeOf(node), partial({ kind, space: id })))
      .map((node) => `${kind} from ${node}`);

  expect(['ranges', 'page', 'heads'].flatMap(listAdmitted)).toEqual(admitted);
});
