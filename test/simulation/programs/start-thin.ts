/** Runs an agent of the interpreter as a thin agent, so that only frames of `amp.v1.thin` pass. */
import { type AgentDefinition, AmpError, type Self } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import type { NodeAddress } from '../../../client.ts';
import { joinInProgram } from '../../client/thin/in-program.ts';
import {
  type Frame,
  type HandlerContext,
  NodeError,
  type ThinHandlers,
} from '../../client/thin/thin-client.ts';

type Answer = (request: { prompt: string; signal: AbortSignal }) => Promise<{ tokens: number }>;

const callbackNames = ['check', 'onUsage', 'onItem'];
const replyNames = ['onBid', 'onBallot', 'onBroadcast'] as const;
/** The time in which the other nodes learn of an agent. */
const settleMs = 3_000;

export async function startThin(node: NodeAddress, definition: AgentDefinition, answer: Answer) {
  const { name, concurrency, budget } = definition;
  const served = definition.skills!.filter(({ skill }) => !skill.state);
  /** By the id of a call. */
  const callbacks = new Map<string, Frame>();
  const { signal: stopped } = new AbortController();

  /** The handlers whose LLM call is under way. */
  const thinking = new WeakSet<HandlerContext>();

  /** The methods that the interpreter uses. Each names its handler in `within`. */
  function selfIn(context: HandlerContext): Self {
    let thought: Promise<unknown> = Promise.resolve();

    async function ask(method: string, { signal, ...given }: Frame = {}): Promise<Frame[string]> {
      const id = `c${callbacks.size}`;
      const wanted = callbackNames
        .filter((callbackName) => given[callbackName] && callbackName !== 'onItem')
        .map((callbackName) => [callbackName, true]);
      callbacks.set(id, given);
      signal?.addEventListener('abort', () => client.send({ type: 'call_cancel', id }));

      try {
        return await context.call(method, { ...given, ...Object.fromEntries(wanted) }, { id });
      } catch (error) {
        throw error instanceof NodeError
          ? new AmpError(error.code as never, error.message, error.facts)
          : error;
      }
    }

    async function think(prompt: string): Promise<void> {
      await ask('think');
      thinking.add(context);
      const { tokens } = await answer({ prompt, signal: context.signal }).finally(() =>
        thinking.delete(context),
      );
      await ask('endThought', { spent: { tokens } });
    }

    const methods: Frame = {
      name,
      signal: stopped,
      sleep: (ms: number) => sleep(ms, context.signal),
      call: (skill: Frame, input: string, init: Frame) => ask('call', { skill: skill.name, input, ...init }),
      async *stream(skill: Frame, input: string, init: Frame) {
        const items: string[] = [];
        await ask('stream', {
          skill: skill.name,
          input,
          ...init,
          onItem: (item: string) => void items.push(item),
        });
        yield* items;
      },
      formCoalition({ parts, check, ...init }: Frame) {
        const named = Object.entries<Frame>(parts).map(([key, part]) => [
          key,
          { skill: part.skill.name, input: part.input, key: part.stateKey },
        ]);
        const judge = (part: Frame, self: Self) => check(part.result, part, self);
        return ask('formCoalition', { ...init, parts: Object.fromEntries(named), check: check && judge });
      },
      decide: (init: Frame) => ask('decide', init),
      broadcast: async (text: string, init: Frame) => (await ask('broadcast', { text, ...init })).offers,
      publish: (topic: Frame, message: string) => ask('publish', { topic: topic.name, message }),
      askUser: (question: string) => ask('askUser', { question }),
      traces: { deposit: (location: string, init: Frame) => ask('traces.deposit', { location, ...init }) },
      graph: { claim: (text: string) => ask('graph.claim', { text }) },
      // A handler has one thought at a time.
      llm(prompt: string) {
        thought = Promise.allSettled([thought]).then(() => think(prompt));
        return thought;
      },
    };
    return methods as Self;
  }

  const handlers: Record<string, ThinHandlers[string]> = {};
  for (const callbackName of callbackNames) {
    handlers[callbackName] = (value, context) =>
      callbacks.get(context.frame.request)![callbackName](value, selfIn(context));
  }
  for (const replyName of replyNames) {
    handlers[replyName] = (value, context) => definition[replyName]!(value, selfIn(context));
  }

  for (const { skill, handler } of served as readonly Frame[]) {
    handlers[skill.name] = async (input, context) => {
      const partial = (text: string) => void Promise.allSettled([context.call('partial', { text })]);
      const output = handler(input, selfIn(context), { signal: context.signal, partial });
      if (!skill.stream) return output;
      for await (const item of output) await context.call('emit', { item });
    };
  }

  // A reply with an error would say that the LLM call has failed, although another branch has.
  for (const [key, handler] of Object.entries(handlers)) {
    handlers[key] = async (value, context) => {
      try {
        return await handler(value, context);
      } catch (error) {
        if (thinking.has(context)) await Promise.allSettled([context.call('endThought', {})]);
        throw error;
      }
    };
  }

  const skills = served.map(({ skill: { name, description, stream, idempotent, llm } }) => ({
    name,
    description,
    stream,
    idempotent,
    llm,
  }));
  const client = joinInProgram(node, { name, concurrency, budget, skills, handlers: replyNames }, handlers);
  const { did } = await client.welcome.promise;
  await sleep(settleMs);
  return { did: String(did), frames: client.frames };
}
