/** How nodes up to release 0.6.0 read a request of any API. They refuse a call whose estimate differs from their own. */
import type { InferenceRoute } from '../../../protocol/models/shared-models.ts';
import type { RequestFields } from './model-api.ts';

export const firstRevisionRoutes: readonly InferenceRoute[] = [
  '/chat/completions',
  '/completions',
  '/embeddings',
  '/responses',
  '/messages',
];

/** The parts of a demand that these nodes compute differently. */
export function measureAsFirstRevision(body: Buffer, fields: RequestFields) {
  let extra = 64;
  let bytes = body.length;
  for (const [, url = ''] of body
    .toString('latin1')
    .matchAll(/"(?:image_)?url":\s*"(data:image[^"]*|http)/g)) {
    extra += 4_096;
    bytes -= url.length;
  }

  return {
    inputMax: bytes + extra,
    input: Math.ceil(bytes / 3) + extra,
    isContinued: (fields.previous_response_id ?? fields.conversation ?? undefined) !== undefined,
  };
}
