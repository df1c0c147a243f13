/** `agent check --live`: what a research asks of a provider, in four calls. Hosted APIs refuse requests that mocks accept. */
import { randomInt } from 'node:crypto';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Model, ModelAnswer, ToolTurn } from '../agent/index.ts';
import { detailOf, type Finding } from './check-model.ts';

const toolOf = (name: string, description: string, field: string) => ({
  name,
  description,
  input: { type: 'object', properties: { [field]: { type: 'string' } }, required: [field] },
});
const tools = [
  toolOf('find_gate', 'Returns the name of the gate of a building.', 'building'),
  toolOf('get_gate_code', 'Returns the code of a gate, given its name.', 'gate'),
];
const prompt =
  'What is the code of the gate of the library? Find the gate, get its code, and tell me the code.';
/** A line has about ten tokens. Providers cache from 1,024 or from 4,096 tokens on. */
const linesMax = 450;
const tokensPerLine = 10;

export async function* checkToolLoop(model: Model, window: number): AsyncGenerator<Finding> {
  const code = String(randomInt(1_000, 10_000));
  const length = Math.min(linesMax, Math.floor(window / 3 / tokensPerLine));
  const floors = Array.from({ length }, (_, at) => `Room ${at + 1} is on floor ${at % 7}.`);
  const request = {
    system: `You are a porter.\n${floors.join('\n')}`,
    prompt,
    tools,
    // A vote sets a temperature, and a budget sets a limit.
    temperature: 0,
    answerTokensMax: Math.min(4_096, Math.floor(window / 4)),
    signal: new AbortController().signal,
  };
  const turns: ToolTurn[] = [];
  const answers: ModelAnswer[] = [];
  let step = '';
  async function ask(name: string, sent: readonly ToolTurn[]): Promise<ModelAnswer> {
    step = name;
    answers.push(await model({ ...request, turns: sent }));
    return answers.at(-1)!;
  }
  try {
    for (const [at, result] of ['north-7. It is painted green.', code].entries()) {
      const { text, calls = [] } = await ask(
        at === 0 ? 'The first tool call' : 'The call after a tool result',
        turns,
      );
      if (!calls.some(({ name }) => name === tools[at]!.name)) {
        throw new Error(`The model did not call ${tools[at]!.name}: "${oneLine(text, 80)}".`);
      }
      turns.push({ text, calls, results: calls.map(() => result) });
    }
    const shortened = turns.with(0, { ...turns[0]!, results: turns[0]!.calls.map(() => 'north-7') });
    for (const [name, sent] of [
      ['The answer', turns],
      ['The answer after an earlier result was shortened', shortened],
    ] as const) {
      const { text } = await ask(name, sent);
      if (!text.includes(code)) throw new Error(`The model did not use the result: "${oneLine(text, 80)}".`);
    }
  } catch (error) {
    const advice =
      'A research would fail in the same way. Check `providerOptions`, use another model, or set `model.tools: false`.';
    return yield {
      check: 'tool loop',
      status: 'failed',
      detail: `${step} failed. ${detailOf(error)}`,
      advice,
    };
  }
  const sum = (field: 'tokenCount' | 'cachedCount') =>
    answers.reduce((total, answer) => total + (answer[field] ?? 0), 0);
  yield {
    check: 'tool loop',
    status: 'ok',
    detail: `It called two tools in turn and answered, with ${sum('tokenCount')} tokens.`,
  };
  yield sum('cachedCount') > 0
    ? { check: 'prompt cache', status: 'ok', detail: `${sum('cachedCount')} tokens came from the cache.` }
    : {
        check: 'prompt cache',
        status: 'warning',
        detail: 'The server reported no cached tokens, so each step of a research may cost its whole prompt.',
      };
}
