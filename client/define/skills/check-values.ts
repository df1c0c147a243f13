/** Checks a call's input and output against the caller's definition of the skill, and rebuilds its declared errors. */

import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { CallRequest } from '../../calls/index.ts';
import type { Route } from '../calling/call-route.ts';
import type { CallOptions, CallOutput } from '../keyed/call-by-key.ts';
import type { SkillInit } from '../types.ts';
import { adapt, parse, toJsonSchema } from './schema.ts';

export async function checkValues(
  skill: SkillInit,
  request: CallRequest,
  options: CallOptions,
  next: Route,
): Promise<CallOutput> {
  await parse(`The input of ${skill.name}`, skill.input, request.value);
  const { onItem } = request;
  const checkItem = onItem && (async (item: unknown) => onItem(await readOutput(skill, 'a stream', item)));

  try {
    const output = await next({ ...request, checked: true, onItem: checkItem }, options);
    if (onItem || options.isSubmitted) return output;
    return { ...output, value: await readOutput(skill, output.name, output.value) };
  } catch (error) {
    throw error instanceof AmpError ? toDeclaredError(skill, error) : error;
  }
}

function toDeclaredError({ errors }: SkillInit, error: AmpError): Error {
  const { name: reported, reason, data } = error.facts;
  const declared = errors?.find(({ name }) => name === reported);
  if (declared === undefined) return error;

  const rebuilt = Object.setPrototypeOf(new Error(String(reason), { cause: error }), declared.prototype);
  for (const [key, value] of Object.entries({ ...fieldsOf(data), name: declared.name })) {
    Object.defineProperty(rebuilt, key, {
      value,
      enumerable: key !== 'name',
      writable: true,
      configurable: true,
    });
  }
  return rebuilt;
}

export function readOutput(skill: SkillInit, worker: string, output: unknown): Promise<unknown> {
  return parse(
    `The output of ${skill.name} from ${worker}`,
    skill.output,
    adapt(toJsonSchema(skill.output), output, true),
  );
}
