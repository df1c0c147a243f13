/** Estimates the tokens of a request. The serving node repeats the estimate, and refuses a call that announced another. */

import type { RequestFacts, RequestFields, RouteKind } from '../../protocol/models/apis/index.ts';
import type { Demand } from './wire.ts';

/** More than the large providers count for one image, or for one page of a PDF. */
const mediaTokens = 4_096;
/** A chat template adds a few tokens, and sometimes a system prompt. */
const templateTokens = 64;
/** This allows 1,500 tokens for a PDF's page of 70 KB. Audio has more bytes per token. */
const fileBytesPerToken = 64;

/** A token has at least one byte, and ordinary text has more than three bytes per token. */
export function measureDemand(
  kind: RouteKind,
  body: Buffer,
  facts: RequestFacts,
  fields: RequestFields,
): Demand {
  if (kind === 'count') return { inputMax: 0, input: 0, answers: 0, isContinued: false };

  const bytes = { image: 0, file: 0 };
  for (const media of facts.media) if (typeof media.data === 'string') bytes[media.kind] += media.data.length;
  const textBytes = body.length - bytes.image - bytes.file;
  const extra = facts.media.length * mediaTokens + templateTokens;

  const input = Math.ceil(textBytes / 3 + bytes.file / fileBytesPerToken) + extra;
  const schemaTokens = Math.floor((JSON.stringify(fields.response_format)?.length ?? 0) / 3);
  return {
    inputMax: textBytes + bytes.file + extra,
    input,
    // The JSON around the messages is about as long as their template.
    prompt: Math.max(1, input - schemaTokens - templateTokens),
    ...(facts.serviceTier !== undefined && { serviceTier: facts.serviceTier }),
    ...(facts.outputMax !== undefined && { output: facts.outputMax }),
    answers: kind === 'embed' ? 0 : facts.answers,
    isContinued: facts.storedId !== undefined,
  };
}
