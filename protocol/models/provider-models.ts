/** Recognises the general chat models of hosted providers. Their lists of models give names, but not what a model is for. */

/**
 * The first group is the version. Within a version, an earlier family is preferred: the middle price class comes first.
 * Models for images, speech or code, and OpenAI's costly "pro" models, match no pattern.
 */
const families = [
  { api: 'openai', pattern: /^gpt-(\d+(?:\.\d+)?)(?:o|-sol|-terra)?$/ },
  { api: 'openai', pattern: /^gpt-(\d+(?:\.\d+)?)o?-(?:mini|luna)$/ },
  { api: 'anthropic', pattern: /^claude-sonnet-(\d+(?:-\d\d?)?)(?:-\d{8})?$/ },
  { api: 'anthropic', pattern: /^claude-haiku-(\d+(?:-\d\d?)?)(?:-\d{8})?$/ },
  { api: 'anthropic', pattern: /^claude-opus-(\d+(?:-\d\d?)?)(?:-\d{8})?$/ },
  { api: 'google', pattern: /^gemini-(\d+(?:\.\d+)?)-flash$/ },
  { api: 'google', pattern: /^gemini-(\d+(?:\.\d+)?)-(?:pro|flash-preview|pro-preview)$/ },
] as const;

/** Returns the model's provider and family, and a positive rank that is higher for a newer model. */
export function recogniseChatModel(name: string) {
  for (const [at, { api, pattern }] of families.entries()) {
    const version = pattern.exec(name)?.[1];
    if (version === undefined) continue;

    const [major = 0, minor = 0] = version.split(/[.-]/).map(Number);
    return { api, family: at, rank: 100 * major + minor + 1 / (at + 2) };
  }
  return undefined;
}
