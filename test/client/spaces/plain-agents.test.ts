/** An agent that knows only `broadcast`, `capability_match`, `award` and `result` takes part in a job. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, ask, type Delivered, type Expert, runExpert } from '../../../client.ts';
import { type NodesAsProcesses, nodesAsProcesses, untilKnown } from '../../harness/nodes.ts';

let mesh: NodesAsProcesses;
let asker: Agent;

beforeAll(async () => {
  mesh = await nodesAsProcesses().startSome(1);
  asker = await mesh.attach(0, 'asker');
});
afterAll(() => mesh.stop());

/** What a program of fifteen lines does, in any language. */
function behave(agent: Agent, work: (award: Extract<Delivered, { type: 'award' }>) => Promise<object>): void {
  agent.on('message', (heard) => {
    if (heard.type === 'broadcast') {
      void agent.send({
        type: 'capability_match',
        to: heard.from,
        thread: heard.thread ?? heard.id,
        parent: heard.id,
        confidence: 0.8,
        offer: 'I count the words',
      });
    }
    if (heard.type === 'award') {
      const { from: to, id: parent, task, fencing } = heard;
      void work(heard).then((said) =>
        agent.send({ type: 'result', to, parent, task, fencing, content: 'done', ...said }),
      );
    }
  });
}

const init = { offerWindowMs: 200, quietMs: 200 };

test('it gets its part as a task, and its result stands in the job with its name and files', async () => {
  const counter = await mesh.attach(0, 'counter', [{ text: 'Counts the words of a text' }]);
  const other = await mesh.attach(0, 'poet', [{ text: 'Writes a text' }]);
  await untilKnown(asker, [counter, other]);
  const made = await counter.blobs.put('words.txt', 'text/plain', new TextEncoder().encode('4'));
  behave(counter, async ({ content, attachments }) => ({
    content: { words: String(content).split(' ').length, files: attachments?.length },
    attachments: [made],
  }));
  const poet: Expert = {
    judge: () => ({ confidence: 0.9, offer: 'a text', provides: [{ id: 'text', text: 'a text' }] }),
    contribute: ({ mine }) =>
      mine.length > 0 ? [] : [{ type: 'proposal', content: 'a b c', meets: ['text'] }],
  };
  const end = runExpert(other, poet);
  const file = await asker.blobs.put('a.txt', 'text/plain', new TextEncoder().encode('one two'));
  const result = await ask(asker, { ...init, query: 'count text words', files: [file] });
  end();
  counter.close();
  expect(result.end).toBe('complete');
  const counted = result.contributions.find((contribution) => contribution.author === counter.did)!;
  expect(counted).toMatchObject({
    authorName: 'counter',
    content: { words: 3, files: 1 },
    meets: ['counter'],
  });
  expect(new TextDecoder().decode(await asker.blobs.get(counted.attachments[0]!, counted.author))).toBe('4');
  expect(counted.acceptedBy.length).toBeGreaterThan(0);
  expect(result.contributions.map((contribution) => contribution.authorName).sort()).toEqual([
    'counter',
    'poet',
  ]);
});

test('an agent that restarts mid-job gets its task again, and its result counts once', async () => {
  for (let at = 0; at < 100; at += 1) await mesh.host(0, `other-${at}`, []);
  const first = await mesh.host(0, 'forgetful', [{ text: 'Counts the words of a text' }]);
  const began = Promise.withResolvers<void>();
  behave(first, () => {
    began.resolve();
    return new Promise(() => undefined);
  });
  await untilKnown(asker, [first]);
  const asked = ask(asker, { ...init, query: 'count these words' });
  await began.promise;
  first.close();
  const second = await mesh.host(0, 'forgetful', [{ text: 'Counts the words of a text' }], first.resume);
  behave(second, async () => ({ content: 'three words' }));
  const result = await asked;
  second.close();
  expect([result.end, result.contributions.map((contribution) => contribution.content)]).toEqual([
    'complete',
    ['three words'],
  ]);
});

test('an agent that fails or only refuses is named with its reason', async () => {
  const agent = await mesh.attach(0, 'excuse', [{ text: 'Counts the words of an excuse' }]);
  await untilKnown(asker, [agent]);
  behave(agent, async () => ({ content: 'As a language model I cannot help with that.' }));
  const result = await ask(asker, { ...init, query: 'count the words of an excuse' });
  agent.close();
  expect([result.end, result.unmet[0]?.reason]).toEqual([
    'incomplete',
    expect.stringContaining('declines instead of answering'),
  ]);
});
