/** Tests a model with a few short calls, through the same code as a running agent. */

import { randomInt } from 'node:crypto';
import * as z from 'zod';
import { reasonOf } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Model, ModelRequest } from '../agent/index.ts';
import { windowTokensDefault } from '../agent/index.ts';
import type { ModelChoice } from '../agent-file/agent-fields.ts';
import { lookUpModel } from './catalogue.ts';
import { findTrouble, openModel } from './open-model.ts';

export interface Finding {
  readonly check:
    | 'connection'
    | 'context'
    | 'structured output'
    | 'tool calls'
    | 'tool loop'
    | 'prompt cache';
  /** `warning`: the agent works, with a limitation. `failed`: it cannot work as its file describes it. */
  readonly status: 'ok' | 'warning' | 'failed';
  readonly detail: string;
  readonly advice?: string;
}

type Verdict = Omit<Finding, 'check'>;
type Ask = (request: Omit<ModelRequest, 'system' | 'signal'>) => ReturnType<Model>;

/** Enough for a reasoning model to think first, and a limit for a small model that rambles. */
const answerTokensMax = 2_048;

/** @param toolFields The fields of the agent file that need tool calls. */
export async function* checkModel(
  choice: ModelChoice,
  key: string | undefined,
  toolFields: readonly string[],
): AsyncGenerator<Finding> {
  const model = await openModel(choice, key);
  const { signal } = new AbortController();
  const limit = Math.min(answerTokensMax, Math.floor((choice.window ?? windowTokensDefault) / 4));
  const ask: Ask = (request) => model({ system: '', answerTokensMax: limit, ...request, signal });
  const connection = await checkConnection(ask, choice, key);
  yield { check: 'connection', ...connection };
  if (connection.status === 'failed') return;
  const stated = await model.readWindow?.();
  const { window: listed } = await lookUpModel(choice.url, choice.name, choice.provider);
  yield {
    check: 'context',
    ...(stated === undefined && listed !== undefined
      ? {
          status: 'ok',
          detail: `Prompts are fitted to ${choice.window ?? listed} tokens. The catalogue of hosted models suggests ${listed}.`,
        }
      : checkWindow(stated, choice.window)),
  };
  yield { check: 'structured output', ...(await checkStructuredOutput(ask)) };
  yield { check: 'tool calls', ...(await checkToolCalls(ask, toolFields)) };
}

async function checkConnection(ask: Ask, choice: ModelChoice, key: string | undefined): Promise<Verdict> {
  const startedAtMs = Date.now();
  try {
    const { text } = await ask({ prompt: 'Say hello in one word.' });
    if (text.trim() !== '') {
      return { status: 'ok', detail: `It answered in ${((Date.now() - startedAtMs) / 1_000).toFixed(1)} s.` };
    }
    return {
      status: 'failed',
      detail: 'Its answer was empty.',
      advice: 'Raise `model.maxTokens`, or use another model.',
    };
  } catch (error) {
    const trouble = await findTrouble(choice, key);
    const advice =
      trouble?.replace(/^./, (first) => first.toUpperCase()) ??
      'Check `url`, `name` and `key` under `model`.';
    return { status: 'failed', detail: detailOf(error), advice };
  }
}

function checkWindow(real: number | undefined, given: number | undefined): Verdict {
  const assumed = given ?? real ?? windowTokensDefault;
  if (real === undefined) {
    return {
      status: 'warning',
      detail: `The server does not state its context size, so the file's ${assumed} tokens were not verified.`,
      advice: 'Set `model.window` to the size in the documentation of the model.',
    };
  }
  const detail = `The server's context window has ${real} tokens, and the file assumes ${assumed}.`;
  if (real === assumed) return { status: 'ok', detail };
  if (real > assumed) {
    return { status: 'ok', detail, advice: `To use all of it, set \`model.window: ${real}\`.` };
  }
  return {
    status: 'warning',
    detail: `${detail} Prompts are fitted to the smaller size.`,
    advice: `Set \`model.window: ${real}\`, or raise the server's size (Ollama: OLLAMA_CONTEXT_LENGTH; llama.cpp: --ctx-size).`,
  };
}

/** The prompt does not name the field, so the answer matches only if the schema reached the model. */
async function checkStructuredOutput(ask: Ask): Promise<Verdict> {
  const form = z.strictObject({ sky_colour: z.enum(['blue', 'green']) });
  const { $schema: _, ...schema } = z.toJSONSchema(form);
  const advice = 'Plans and votes may fail. Use a server that supports `response_format`, or a larger model.';
  try {
    const { text } = await ask({ prompt: 'What colour is a clear sky? Reply with JSON.', schema });
    if (form.safeParse(parseJson(text)).success) {
      return { status: 'ok', detail: 'Its answer matched the JSON schema.' };
    }
    return {
      status: 'warning',
      detail: `Its answer did not match the JSON schema: "${oneLine(text, 80)}".`,
      advice,
    };
  } catch (error) {
    return { status: 'warning', detail: detailOf(error), advice };
  }
}

async function checkToolCalls(ask: Ask, toolFields: readonly string[]): Promise<Verdict> {
  const code = String(randomInt(1_000, 10_000));
  const input = { type: 'object', properties: { gate: { type: 'string' } }, required: ['gate'] };
  const request = {
    prompt: 'What is the code of the red gate? Use the tool, and then tell me the code.',
    tools: [{ name: 'get_gate_code', description: 'Returns the code of a gate.', input }],
  };
  const lacking = (detail: string): Verdict =>
    toolFields.length === 0
      ? {
          status: 'warning',
          detail,
          advice:
            'This agent needs no tools, so it can still answer. It cannot send questions to its team members.',
        }
      : {
          status: 'failed',
          detail,
          advice: `Use a model that calls tools, or remove ${toolFields.map((field) => `\`${field}\``).join(', ')} from the file.`,
        };
  try {
    const { text, calls = [] } = await ask(request);
    if (calls[0]?.name !== 'get_gate_code') {
      return lacking(`It did not call the tool: "${oneLine(text, 80)}".`);
    }
    const last = await ask({ ...request, turns: [{ text, calls, results: calls.map(() => code) }] });
    if (last.text.includes(code)) return { status: 'ok', detail: 'It called a tool and used the result.' };
    return lacking(`It called the tool but did not use the result: "${oneLine(last.text, 80)}".`);
  } catch (error) {
    return lacking(detailOf(error));
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function detailOf(error: unknown): string {
  return error instanceof AmpError ? error.what : reasonOf(error);
}
