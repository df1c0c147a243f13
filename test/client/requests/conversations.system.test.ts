/** Generated conversations through the public interface of AG-UI's own client, which also verifies each stream. */
import { randomUUID } from 'node:crypto';
import { HttpAgent, type Message, type ResumeEntry } from '@ag-ui/client';
import * as fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import type { Self, SkillWork } from '../../../index.ts';
import { until } from '../../harness/nodes.ts';
import { useRealNodes } from './real-nodes.ts';
import { agent, keyed, skill } from './rig.ts';

type Json = ReturnType<typeof JSON.parse>;

const nodes = useRealNodes();
const { scene } = nodes;
const kinds = ['echo', 'ask', 'flaky', 'hang'] as const;
const moves = [
  'answer',
  'abandon',
  'stop',
  'retry',
  'repeat',
  'edit',
  'replace',
  'reload',
  'restart',
] as const;
type Kind = (typeof kinds)[number];
type Move = (typeof moves)[number] | 'send';

/** The texts whose handlers have begun, and those that have paid. */
const begun: string[] = [];
const paid: string[] = [];
const countIn = (list: string[], text: string) => list.filter((entry) => entry === text).length;

/** `flaky` fails and `hang` waits for a stop, each only in its first attempt. */
async function serve(text: string, self: Self, { signal, partial }: SkillWork): Promise<string> {
  const isFirst = countIn(begun, text) === 0;
  begun.push(text);
  partial('Working');
  if (text.startsWith('flaky') && isFirst) throw new Error('The LLM is down.');
  if (text.startsWith('hang') && isFirst) {
    await new Promise((_, reject) => signal.addEventListener('abort', reject));
  }
  if (text.startsWith('ask')) await self.askUser('Which seat?');

  paid.push(text);
  return `done ${text}`;
}

beforeAll(async () => {
  await scene.start(1, ['web']);
  await nodes.start(
    agent('desk', [skill('plain').handle(serve), keyed('kept', { usersFrom: ['web'] }).handle(serve)]),
  );
});

class Chat {
  readonly #skill: string;
  readonly #threadId = randomUUID();
  #client: HttpAgent;
  #hasRestarted = false;
  #lastRun: { runId: string; resume: ResumeEntry[]; messages: Message[] } | undefined;

  constructor(name: string) {
    this.#skill = name;
    this.#client = this.#open([]);
  }

  get #asked() {
    return this.#client.messages.findLast(({ role }) => role === 'user') as { id: string; content: string };
  }

  async play(move: Move, kind: Kind): Promise<void> {
    const isAsked = this.#client.pendingInterrupts.length > 0;
    const { messages } = this.#client;
    const before = messages.slice(
      0,
      messages.findLastIndex(({ role }) => role === 'user'),
    );

    if (move === 'send') await this.send(kind);
    else if (move === 'edit') await this.send(kind, before, this.#asked.id);
    else if (move === 'replace') await this.send(kind, before);
    else if (move === 'restart') await this.#restart();
    else if (move === 'reload') this.#client = this.#open(messages);
    else if (move === 'repeat') await this.#repeat();
    else if (move === 'retry') await this.#retry(before);
    else if (move === 'stop') await this.#stop(isAsked);
    else if (isAsked) await this.#run(move === 'answer' ? 'resolved' : 'cancelled');

    if (isAsked && (move === 'answer' || move === 'abandon')) {
      expect(this.#client.pendingInterrupts).toEqual([]);
    }
  }

  /** A new text has the outcome of its kind, whatever came before. */
  async send(kind: Kind, history = this.#client.messages, id: string = randomUUID()): Promise<void> {
    const content = `${kind} ${randomUUID()}`;
    this.#client.setMessages([...history, { id, role: 'user', content }]);
    const running = this.#run('cancelled');
    if (kind === 'hang') await until(() => begun.includes(content)).then(() => this.#stop(false));

    const expected = {
      echo: { result: `done ${content}` },
      ask: { outcome: { type: 'interrupt' } },
      flaky: { type: 'RUN_ERROR' },
      hang: { outcome: { type: 'cancelled' } },
    };
    expect(await running).toMatchObject(expected[kind]);
  }

  async #retry(before: Message[]): Promise<void> {
    const { id, content } = this.#asked;
    const hasPaid = paid.includes(content);
    this.#client.setMessages([...before, { id, role: 'user', content }]);
    const end = await this.#run('cancelled');

    // Without a state, only the node's memory has the answer.
    if (hasPaid && this.#skill === 'plain' && end.code === 'AMP-2002') expect(this.#hasRestarted).toBe(true);
    else if (!content.startsWith('ask') || hasPaid) expect(end).toMatchObject({ result: `done ${content}` });
    else expect(end.type).toBe('RUN_FINISHED');
  }

  /** A proxy sends the latest request again. */
  async #repeat(): Promise<void> {
    const { messages, ...terms } = this.#lastRun!;
    const { content } = this.#asked;
    const count = countIn(begun, content);
    await this.#open(messages).runAgent(terms);
    if (!content.startsWith('ask')) expect(countIn(begun, content)).toBe(count);
  }

  async #stop(isAsked: boolean): Promise<void> {
    const { id, content } = this.#asked;
    const route = `DELETE /skills/${this.#skill}/calls/${id}?protocol=ag-ui&user=ada&key=${this.#threadId}`;
    const count = countIn(paid, content);
    expect((await scene.call(0, route, undefined, { token: scene.tokens.web! })).status).toBe(204);
    if (!isAsked) return;

    await this.#run('cancelled');
    expect([this.#client.pendingInterrupts, countIn(paid, content)]).toEqual([[], count]);
  }

  async #restart(): Promise<void> {
    this.#hasRestarted = true;
    const port = Number(new URL(scene.mesh.nodes[0]!.httpUrl).port);
    await scene.mesh.nodes[0]!.stop();
    await scene.mesh.restart(0, { port });
    await until(async () => (await scene.call(0, `GET /skills/${this.#skill}`)).ok);
  }

  /** Resolves with the run's last event. */
  async #run(status: ResumeEntry['status']): Promise<Json> {
    const answer = status === 'resolved' && { payload: '12A' };
    const resume = this.#client.pendingInterrupts.map(({ id }) => ({ interruptId: id, status, ...answer }));
    const terms = { runId: randomUUID(), resume };
    const events: Json[] = [];

    this.#lastRun = { ...terms, messages: structuredClone(this.#client.messages) };
    await this.#client.runAgent(terms, { onEvent: ({ event }) => void events.push(event) });
    return events.at(-1);
  }

  #open(initialMessages: Message[]): HttpAgent {
    const url = `${scene.mesh.nodes[0]!.httpUrl}/skills/${this.#skill}?protocol=ag-ui&user=ada`;
    const headers = { authorization: `Bearer ${scene.tokens.web}` };
    return new HttpAgent({ url, threadId: this.#threadId, headers, initialMessages });
  }
}

const seed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const kind = fc.constantFrom<Kind>('ask', ...kinds);
const often = fc.constantFrom<Move>('send', 'retry', ...moves.filter((move) => move !== 'restart'));
const move = fc.oneof(
  { arbitrary: often, weight: 15 },
  { arbitrary: fc.constant<Move>('restart'), weight: 1 },
);
const generated = await fc.sample(fc.tuple(kind, fc.array(fc.tuple(move, kind), { minLength: 8 })), {
  seed,
  numRuns: 12,
});
const afterRestart = (['answer', 'stop', 'retry', 'edit', 'replace'] as const).map(
  (next): [Kind, [Move, Kind][]] => [
    'ask',
    [
      ['restart', 'echo'],
      [next, 'echo'],
      ['restart', 'echo'],
      ['retry', 'echo'],
    ],
  ],
);

test.each(
  ['plain', 'kept'].flatMap((name) =>
    [...generated, ...afterRestart].map(([first, steps]) => [name, first, steps.join(' '), steps] as const),
  ),
)('a thread of %s is never blocked, and pays once: %s %s', async (name, first, _, steps) => {
  const chat = new Chat(name);
  await chat.send(first);
  for (const step of steps) await chat.play(...step);

  await chat.send('echo');
  expect(paid).toEqual([...new Set(paid)]);
});
