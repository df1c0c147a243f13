/** A request's exported spans as a recording, from which a test answers LLM calls. `python/ampmesh/testing/recorded_trace.py` does the same. */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import {
  fail,
  type Given,
  type Skill,
  type SkillHandler,
  type StartAgentsInit,
} from '../client/define/index.ts';
import { AmpError } from '../protocol/errors.ts';
import { type ExportedSpan, readSpans } from './read-spans.ts';

type ScriptedLlm = NonNullable<StartAgentsInit['llm']>;

interface RecordedCall {
  readonly system: string;
  readonly prompt: string;
  /** The attributes that have only the start of their text. */
  readonly truncated: readonly string[];
  readonly reply: Exclude<Awaited<ReturnType<ScriptedLlm>>, string>;
}

const partsForm = z.array(
  z.object({
    type: z.string(),
    content: z.unknown().optional(),
    response: z.unknown().optional(),
    id: z.string().catch(''),
    name: z.string().catch(''),
    arguments: z.unknown().optional(),
  }),
);
const messagesForm = z.array(
  z.object({ role: z.string(), parts: partsForm, finish_reason: z.unknown().optional() }),
);

/** The characters that an error shows on each side of a difference. */
const excerptLength = 120;

export class RecordedTrace {
  readonly #spans: readonly ExportedSpan[];
  readonly #calls: readonly RecordedCall[];

  constructor(spans: readonly ExportedSpan[]) {
    this.#spans = spans;
    this.#calls = spans.flatMap((span) => readCall(span) ?? []);
  }

  /** The input of the first run of a skill. */
  input<In, Out>(skill: Skill<In, Out>): Given<In> {
    return readValue(this.#listRuns(skill.name)[0]!, 'input', skill) as never;
  }

  /** The output of that run. */
  output<In, Out>(skill: Skill<In, Out>): unknown {
    return readValue(this.#listRuns(skill.name)[0]!, 'output', skill);
  }

  /** A handler that returns the skill's recorded outputs, for an agent that the test does not run. */
  standIn<In, Out>(skill: Skill<In, Out>): SkillHandler {
    const runs = this.#listRuns(skill.name).filter(({ attributes }) => 'output.value' in attributes);

    const answer = (input: unknown) => {
      const run = runs.find(({ attributes }) =>
        isDeepStrictEqual(toValue(attributes['input.value'], skill.input), input),
      );
      if (run === undefined) {
        fail(`The trace has no output of ${skill.name} for ${JSON.stringify(input)}.`, 'debug');
      }
      return readValue(run, 'output', skill);
    };
    return skill.handle(answer as never);
  }

  /**
   * Returns an LLM for one test. Equal prompts get their replies in the recorded order, and then the last one again.
   * @param onDifference gets the error for a prompt that is not recorded, which a handler might catch
   */
  openLlm(onDifference: (error: AmpError) => void): ScriptedLlm {
    const unused = new Set(this.#calls);

    return ({ prompt, system = '' }) => {
      const equal = this.#calls.filter((call) => isRecordOf(call, { prompt, system }));
      const call = equal.find((recorded) => unused.has(recorded)) ?? equal.at(-1);
      if (call !== undefined && !call.truncated.includes('gen_ai.output.messages')) {
        unused.delete(call);
        return call.reply;
      }

      const what = call
        ? `The recorded reply to ${JSON.stringify(prompt.slice(0, excerptLength))} is truncated in the trace.`
        : describeDifference({ system, prompt }, unused.size > 0 ? [...unused] : this.#calls);
      const todo = 'If the change is intended, record the request again.';
      const error = new AmpError('AMP-1502', what, { prompt, system }, undefined, todo);
      onDifference(error);
      throw error;
    };
  }

  #listRuns(skill: string): readonly ExportedSpan[] {
    const runs = this.#spans.filter(
      ({ attributes }) =>
        attributes['gen_ai.operation.name'] === 'invoke_agent' &&
        attributes['ampmesh.handler'] === skill &&
        'input.value' in attributes,
    );
    return runs.length > 0 ? runs : fail(`The trace has no input of the skill ${skill}.`, 'debug');
  }
}

/**
 * Reads the spans of one request, for the option `replay` of `testMesh`.
 * @param exported the text of a file with OTLP's JSON, also in lines, or with the reply of Phoenix's API
 * @param traceId needed if the text has several traces
 */
export function readTrace(exported: string, traceId?: string): RecordedTrace {
  const spans = readSpans(exported).filter((span) => traceId === undefined || span.traceId === traceId);
  const ids = new Set(spans.map((span) => span.traceId));
  if (ids.size === 0) fail(`The text has no spans${traceId ? ` of the trace ${traceId}` : ''}.`, 'debug');
  if (ids.size > 1) {
    fail(
      `The text has ${ids.size} traces, such as ${[...ids][0]}. Give \`readTrace\` the id of one.`,
      'debug',
    );
  }

  if (!spans.some(({ attributes }) => attributes['ampmesh.texts'] === 'shown')) {
    fail(
      'The spans have no texts. Record the request with `showTexts`, in processes that capture content.',
      'debug',
    );
  }
  return new RecordedTrace(spans);
}

const listTruncated = ({ attributes }: ExportedSpan) =>
  String(attributes['ampmesh.truncated'] ?? '').split(',');

function readValue<In, Out>(run: ExportedSpan, side: 'input' | 'output', skill: Skill<In, Out>): unknown {
  const key = `${side}.value`;
  if (listTruncated(run).includes(key)) {
    fail(`The ${side} of ${skill.name} is truncated in the trace.`, 'debug');
  }
  return toValue(
    run.attributes[key] ?? fail(`The trace has no ${side} of ${skill.name}.`, 'debug'),
    skill[side],
  );
}

/** A skill without a schema takes and returns texts. */
const toValue = (recorded: unknown, schema: unknown): unknown =>
  schema === undefined ? recorded : (parseJson(recorded) ?? recorded);

function parseJson(value: unknown): unknown {
  try {
    return typeof value === 'string' ? JSON.parse(value) : value;
  } catch {
    return undefined;
  }
}

const joinTexts = (parts: z.infer<typeof partsForm> = []) =>
  parts
    .filter(({ type }) => type === 'text' || type === 'tool_call_response')
    .map(({ content, response }) => String(content ?? response))
    .join('');

function isRecordOf({ system, prompt, truncated }: RecordedCall, asked: Prompts): boolean {
  const fits = (recorded: string, text: string, key: string) =>
    truncated.includes(key) ? text.startsWith(recorded) : text === recorded;
  return (
    fits(system, asked.system, 'gen_ai.system_instructions') &&
    fits(prompt, asked.prompt, 'gen_ai.input.messages')
  );
}

function readCall(span: ExportedSpan): RecordedCall | undefined {
  const { attributes } = span;
  const asked = messagesForm.safeParse(parseJson(attributes['gen_ai.input.messages'])).data;
  const [reply] = messagesForm.safeParse(parseJson(attributes['gen_ai.output.messages'])).data ?? [];
  if (asked === undefined || reply === undefined || reply.finish_reason === 'error') return undefined;

  const instructions = partsForm.safeParse(parseJson(attributes['gen_ai.system_instructions'])).data;
  const {
    'gen_ai.usage.input_tokens': read,
    'gen_ai.usage.output_tokens': written = 0,
    'ampmesh.cost': cost,
  } = attributes;
  return {
    system: joinTexts(instructions ?? asked.find(({ role }) => role === 'system')?.parts),
    prompt: joinTexts(asked.at(-1)?.parts),
    reply: {
      text: joinTexts(reply.parts),
      toolCalls: reply.parts
        .filter(({ type }) => type === 'tool_call')
        .map(({ id, name, arguments: input }) => ({ name, input, ...(id && { id }) })),
      isCutOff: reply.finish_reason === 'length',
      ...(read !== undefined && { tokens: Number(read) + Number(written) }),
      ...(cost !== undefined && { cost: Number(cost) }),
    },
    truncated: listTruncated(span),
  };
}

function countCommon(a: string, b: string): number {
  let count = 0;
  while (count < a.length && a[count] === b[count]) count++;
  return count;
}

type Prompts = Pick<RecordedCall, 'system' | 'prompt'>;

/** Compares a call with the most similar recorded one. An equal field counts for more than a long common start. */
function describeDifference(asked: Prompts, recorded: readonly RecordedCall[]): string {
  const fields = ['system', 'prompt'] as const;
  const shareOf = (a: string, b: string) => (a === b ? 1 : countCommon(a, b) / Math.max(a.length, b.length));
  const scoreOf = (recorded: Prompts) =>
    shareOf(asked.system, recorded.system) + shareOf(asked.prompt, recorded.prompt);
  const [nearest] = recorded.toSorted((a, b) => scoreOf(b) - scoreOf(a));
  if (nearest === undefined) {
    return `The trace has no LLM call, but the test asks ${JSON.stringify(asked.prompt.slice(0, excerptLength))}.`;
  }

  const field = fields.find((field) => asked[field] !== nearest[field])!;
  const at = countCommon(asked[field], nearest[field]);
  const show = (recorded: Prompts) =>
    JSON.stringify(recorded[field].slice(Math.max(0, at - excerptLength), at + excerptLength));
  const name = field === 'system' ? 'system prompt' : 'prompt';
  return `A ${name} differs from the trace at character ${at + 1}. The test has ${show(asked)}, and the trace has ${show(nearest)}.`;
}
