/** Operations on the knowledge graph, traces and queues. Assistants, LLM agents and commands all get these same ones. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { openMemory } from '../../../client/graph/index.ts';
import { openQueue } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import { fenceText, markOrigin } from '../../../protocol/models/fence.ts';
import { isMeshQueue } from '../../../protocol/queue/requests.ts';
import { type AgentTool, defineTool } from '../agent/index.ts';

export interface Operation<Input extends z.ZodObject = z.ZodObject, Result = unknown> {
  readonly input: Input;
  run(input: z.infer<Input>, call: { readonly agent: Agent; readonly signal: AbortSignal }): Promise<Result>;
}

export interface DescribedOperation<Input extends z.ZodObject = z.ZodObject, Result = unknown>
  extends Operation<Input, Result> {
  readonly description: string;
  readonly isReadOnly?: boolean;
  /** The result as lines for an LLM. Text of other agents is fenced. */
  describe(result: Result): readonly string[];
}

export const operation = <Input extends z.ZodObject, Result>(
  operation: Operation<Input, Result>,
): Operation => operation;
const described = <Input extends z.ZodObject, Result>(
  describedOperation: DescribedOperation<Input, Result>,
): DescribedOperation => describedOperation;
const words = (max: number) => z.string().trim().min(1).max(max);

/** The most characters of a queue result, and the most traces, that an LLM is shown. */
const shownCharsMax = 20_000;
const shownTracesMax = 100;

export const meshOperations = {
  search_memory: described({
    description: 'Semantic search in the knowledge graph that the whole mesh shares.',
    input: z.strictObject({ query: words(1_000), limit: z.int().min(1).max(50).default(10) }),
    isReadOnly: true,
    async run({ query, limit }, { agent }) {
      const found = await openMemory(agent, 'commons').query({ text: query, limit });
      const authors = await agent.listAgents(found.map(({ author }) => author).filter(isDid));
      return found.map(({ id, author, body: { text }, status, support, dispute, score }, at) => {
        const name = authors.find((attachedAgent) => attachedAgent.did === author)?.name;
        const hasMore = found.isCut === true && at === found.length - 1;
        return { id, text, status, support, dispute, author, name, score, ...(hasMore && { hasMore }) };
      });
    },
    describe: (claims) =>
      claims.length === 0
        ? ['The knowledge graph has nothing about this.']
        : claims.flatMap(({ id, text, status, support, dispute, author: did, name, score, hasMore }) => [
            fenceText({
              origin: `shared memory (${status}; ${support} for, ${dispute} against), claim ${id}${score === undefined ? '' : ` (score ${score.toFixed(2)})`}`,
              sender: { did, name },
              text,
            }),
            ...(hasMore ? ['The list was cut at its limit. The other claims have no higher score.'] : []),
          ]),
  }),
  add_memory: described({
    description:
      'Write a finding (`text`) into the shared memory, which everybody can read. Or verify a claim: give `claim` and `stance`.',
    input: z.strictObject({
      text: words(4_000).optional(),
      claim: words(256).optional().describe('Id from search_memory'),
      stance: z.enum(['support', 'dispute']).optional(),
    }),
    async run({ text, claim, stance }, { agent }) {
      const memory = openMemory(agent, 'commons');
      if (text !== undefined && (claim ?? stance) === undefined) {
        return { id: await memory.claim({ type: 'fact', text }), stance };
      }
      if (text !== undefined || claim === undefined || stance === undefined) {
        throw new AmpError('AMP-1502', 'Give either `text`, or `claim` and `stance`.');
      }
      await memory.attest(claim, stance);
      return { id: claim, stance };
    },
    describe: ({ id, stance }) => [
      stance === undefined
        ? `Written. It counts as a hypothesis until other agents attest it. Its id is ${id}.`
        : `Your ${stance} is recorded.`,
    ],
  }),
  traces: described({
    description:
      'Read the fading traces at and below a location, such as "shop/north". With `kind`, leave one first.',
    input: z.strictObject({
      location: words(256),
      kind: words(64).optional().describe('Such as help-wanted'),
      amount: z.number().default(1),
      half_life: z.number().positive().default(3_600).describe('Seconds'),
    }),
    async run({ location, kind, amount, half_life: seconds }, { agent }) {
      const memory = openMemory(agent, 'commons');
      if (kind !== undefined) {
        await memory.deposit({ location, kind, amount, halfLifeMs: Math.ceil(seconds * 1_000) });
      }
      return memory.sense(location, true);
    },
    describe(traces) {
      const lines = traces
        .toSorted((a, b) => Math.abs(b.amount) - Math.abs(a.amount))
        .slice(0, shownTracesMax)
        .map(({ location, kind, amount }) => `${location} ${kind} ${amount.toPrecision(3)}`);
      const origin = `the strongest ${lines.length} of ${traces.length} traces`;
      return [lines.length === 0 ? 'There are no traces.' : fenceText({ origin, text: lines.join('\n') })];
    },
  }),
  queue: described({
    description: 'Add a task to a durable queue (`add`), or get the state and result of a task (`id`).',
    input: z.strictObject({
      name: words(64),
      add: z.union([z.string(), z.looseObject({})]).optional(),
      id: words(128).optional(),
      wait: z.number().min(0).max(600).default(0).describe('Seconds to wait for the result'),
    }),
    async run({ name, add, id: known, wait }, { agent, signal }) {
      if ((add ?? known) === undefined || isMeshQueue(name)) {
        throw new AmpError('AMP-1502', 'Give `add` or `id`, and a queue whose name does not begin with "@".');
      }
      const queue = openQueue(agent, name);
      const id = add === undefined ? known! : await queue.add(add, { id: known });
      const late = AbortSignal.timeout(Math.ceil(wait * 1_000));
      // `show` reports a task that has failed or is not finished.
      if (wait > 0) {
        await queue.result(id, { signal: AbortSignal.any([signal, late]) }).catch(() => undefined);
      }
      signal.throwIfAborted();
      const { state, attempts } = await queue.show(id);
      if (state === 'done') return { id, state, result: await queue.result(id) };
      return { id, state, error: attempts.at(-1)?.error };
    },
    describe({ id, state, result, error }) {
      const outcome = result ?? error;
      if (outcome === undefined) return [`Task ${id} is ${state}.`];
      const text = typeof outcome === 'string' ? outcome : JSON.stringify(outcome);
      const cut = text.length > shownCharsMax ? `, first ${shownCharsMax} of ${text.length} characters` : '';
      const origin = `${result === undefined ? 'its last error' : 'its result'}${cut}`;
      return [
        `Task ${id} is ${state}.`,
        fenceText({ origin, text: text.slice(0, shownCharsMax).toWellFormed() }),
      ];
    },
  }),
};

export type MeshOperationName = keyof typeof meshOperations;

/** The named operations as tools of an LLM agent. */
export function createMeshTools(agent: Agent, names: readonly MeshOperationName[]): readonly AgentTool[] {
  return names.map((name) => {
    const { description, input, isReadOnly, run, describe } = meshOperations[name];
    return defineTool(
      { name, description, isWrite: isReadOnly !== true },
      input.shape,
      async (given, { callContext: { signal, origin, thought } }) => {
        // A queue's worker reports no usage.
        if (name === 'queue' && given.add !== undefined) thought?.spend({});

        const { text } = given;
        const isMarked = name === 'add_memory' && origin !== undefined;
        if (isMarked && typeof text !== 'string') {
          throw new Error(`After reading ${origin}, you may not verify claims.`);
        }
        const input = isMarked ? { ...given, text: markOrigin(String(text), origin) } : given;
        return describe(await run(input, { agent, signal })).join('\n');
      },
    );
  });
}
