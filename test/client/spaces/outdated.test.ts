/** A job is not complete while an agent is still processing a revised input, however long that takes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Action, type Agent, ask, type Expert, runExpert } from '../../../client.ts';
import { type NodesInProcess, nodesInProcess, untilKnown } from '../../harness/nodes.ts';

let mesh: NodesInProcess;
let asker: Agent;
const ends: (() => void)[] = [];
/** What the integrator does when it looks again at a revised server. */
let whenRevised: (server: string) => readonly Action[] | Promise<readonly Action[]>;
const notes: string[] = [];

/** Writes a server, and writes it again once the whole stands. */
const author: Expert = {
  judge: () => ({ confidence: 0.9, offer: 'a server', provides: [{ id: 'server', text: 'a server' }] }),
  contribute({ mine, standing }) {
    if (mine.length === 0) return [{ type: 'proposal', content: 'server 1', meets: ['server'] }];
    const isWhole = standing.some((contribution) => contribution.meets.includes('whole'));
    if (!isWhole || mine[0]!.content === 'server 2') return [];
    return [{ type: 'revise', supersedes: mine[0]!.id, content: 'server 2', meets: ['server'] }];
  },
};

const integrator: Expert = {
  judge: () => ({ confidence: 0.9, offer: 'the whole', provides: [{ id: 'whole', text: 'all of it' }] }),
  async contribute({ mine, standing, view, confirm, self }) {
    const server = standing.find((contribution) => contribution.meets.includes('server'));
    if (server === undefined) return [];
    const body = { content: `whole of ${server.content}`, meets: ['whole'], references: [server.id] };
    const own = mine[0];
    if (own === undefined) return [{ ...body, type: 'build_on', parent: server.id }];
    const known = view.confirmations
      .filter((confirmation) => confirmation.author === self)
      .flatMap((confirmation) => confirmation.on);
    if ([...own.references, ...known].includes(server.id)) return [];
    const said = await whenRevised(server.id);
    if (said.length === 0) await confirm(own.id, [server.id]);
    return said.map((action) => ({ ...action, ...body, supersedes: own.id }));
  },
};

beforeAll(async () => {
  mesh = await nodesInProcess().startSome(2);
  asker = await mesh.attach(0, 'asker');
  const agents = [
    await mesh.attach(0, 'author', [{ text: 'writes a server for an application' }]),
    await mesh.attach(1, 'integrator', [{ text: 'puts a server for an application together' }]),
  ];
  await untilKnown(asker, agents);
  [author, integrator].forEach((expert, at) => {
    ends.push(runExpert(agents[at]!, expert, { reviewGraceMs: 50, onNote: (note) => notes.push(note) }));
  });
});
afterAll(async () => {
  for (const end of ends) end();
  await mesh.stop();
});

const init = {
  query: 'write a server for an application and put it together',
  offerWindowMs: 300,
  quietMs: 300,
  deadlineMs: 20_000,
};
const contentOf = (result: Awaited<ReturnType<typeof ask>>, id: string) =>
  result.contributions
    .filter((contribution) => contribution.meets.includes(id))
    .map((contribution) => contribution.content);

test('a review that fails and is retried after the quiet period still reaches the answer', async () => {
  let sinceMs: number | undefined;
  whenRevised = () => {
    sinceMs ??= Date.now();
    if (Date.now() - sinceMs < 900) throw new Error('a file was not there yet');
    return [{ type: 'revise', content: '' }];
  };
  const result = await ask(asker, init);
  expect(notes).toContain('failed: a file was not there yet');
  expect([result.end, result.outdated]).toEqual(['complete', []]);
  expect(contentOf(result, 'server')).toEqual(['server 2']);
  expect(contentOf(result, 'whole')).toEqual(['whole of server 2']);
});

test('a part that its author leaves unchanged does not block the job', async () => {
  whenRevised = () => [];
  const result = await ask(asker, init);
  expect([result.end, result.outdated]).toEqual(['complete', []]);
  expect(contentOf(result, 'whole')).toEqual(['whole of server 1']);
});
