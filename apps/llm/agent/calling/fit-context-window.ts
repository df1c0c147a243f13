/**
 * Fits a call into a model's context window. Instructions, the agent's own prompt text, tools and earlier tool calls
 * are never cut. Quoted texts get half of the remaining space, or more if tool results need less. Tool results get the
 * rest, newest first.
 */
import { AmpError } from '../../../../protocol/errors.ts';
import type { Model, ModelRequest, ToolDescription, ToolTurn } from '../model.ts';
import { type Block, composePrompt, countTokens, measureBlocks, quoteText, shareOut } from '../prompt.ts';

export interface PromptContent {
  readonly system: string;
  readonly blocks: readonly Block[];
  readonly tools?: readonly ToolDescription[];
  readonly turns?: readonly ToolTurn[];
  readonly history?: ModelRequest['history'] | undefined;
  /** Own words after everything else, so that what was sent before stays the same. */
  readonly closing?: string | undefined;
}

/** This share of the window is the prompt's; the rest is for the answer. */
export const promptShare = 0.7;
export const windowTokensDefault = 8_192;
/** Minimum tokens for quoted text. With fewer, the model would not even see the request. */
const quotedTokensMin = 100;

/** The model sees only the last 2,000 characters of its earlier output, about one page. */
const endOf = ({ text, feedback }: ToolTurn) =>
  feedback === undefined ? text.slice(-2_000).toWellFormed() : text;
const resultOf = (tool: string, text: string) => ({ label: `result of the tool ${tool}`, text });

/** Measures a prompt in tokens: the part that is never truncated, and the whole. */
export function measureContext({
  system,
  blocks,
  tools = [],
  turns = [],
  history = [],
  closing = '',
}: PromptContent) {
  const prompt = measureBlocks(blocks);
  const results = measureBlocks(
    turns.flatMap((turn) => turn.results.map((text, at) => resultOf(turn.calls[at]!.name, text))),
  );
  const written = turns.map((turn) => [
    endOf(turn),
    turn.feedback,
    turn.calls.map(({ name, input }) => [name, input]),
  ]);
  const offered = tools.map(({ name, description, input }) => ({ name, description, input }));
  const own = countTokens(system + closing) + countTokens(JSON.stringify([offered, written, ...history]));
  return { least: own + prompt.least + results.least, whole: own + prompt.whole + results.whole, prompt };
}

/** Reserved for the words around the material, and for tool descriptions. */
const frameTokens = 300;

interface WindowFacts {
  readonly models: readonly { readonly window?: number | undefined; readonly call: Model }[];
  readonly can: string;
  readonly instructions?: string | undefined;
}

/** A configured window is an upper limit. Without one, the server's applies. */
export function chooseWindow(configured: number | undefined, served: number | undefined): number {
  return Math.min(configured ?? served ?? windowTokensDefault, served ?? Infinity);
}

/** The largest context window of the agent's LLMs. */
export async function readWindow({ models }: Pick<WindowFacts, 'models'>): Promise<number> {
  const windows = models.map(async ({ window, call }) => chooseWindow(window, await call.readWindow?.()));
  return Math.max(...(await Promise.all(windows)));
}

/** Whether a prompt with these blocks reaches one of the agent's LLMs uncut. */
export async function fitsContextWindow(agent: WindowFacts, blocks: readonly Block[]): Promise<boolean> {
  const window = await readWindow(agent);
  const own = countTokens(`${agent.can}${agent.instructions ?? ''}`) + frameTokens;
  return own + measureBlocks(blocks).whole <= window * promptShare;
}

/** @throws AmpError AMP-2101 when it cannot fit: then nothing is sent */
export function fitWindow(context: PromptContent, windowTokens: number) {
  const { least, whole, prompt } = measureContext(context);
  const capacity = Math.floor(windowTokens * promptShare);
  const needed = Math.min(whole, least + quotedTokensMin);
  if (needed > capacity) {
    const what = `The prompt needs at least ${needed} tokens, but a context window of ${windowTokens} leaves only ${capacity} for it. It was not sent.`;
    throw new AmpError('AMP-2101', what, { isFinal: true });
  }
  const free = capacity - least;
  const quoted = prompt.whole - prompt.least;
  const forPrompt = Math.min(quoted, shareOut([quoted, whole - least - quoted], free));
  let left = free - forPrompt;
  const newestFirst = (context.turns ?? []).toReversed().map((turn) => {
    const sizes = turn.results.map(countTokens);
    const share = shareOut(sizes, left);
    for (const size of sizes) left -= Math.min(size, share);
    return {
      ...turn,
      text: endOf(turn),
      results: turn.results.map((text, at) => quoteText(resultOf(turn.calls[at]!.name, text), share)),
    };
  });
  const close = (text: string) => (context.closing === undefined ? text : `${text}\n\n${context.closing}`);
  const [last] = newestFirst;
  const composed = composePrompt(context.blocks, prompt.least + forPrompt);
  if (last !== undefined && last.results.length > 0) last.results.push(close(last.results.pop()!));
  return {
    prompt: last === undefined || last.results.length === 0 ? close(composed) : composed,
    turns: newestFirst.reverse(),
    ...(context.history && { history: context.history }),
    tokenCount: Math.min(whole, capacity),
  };
}
