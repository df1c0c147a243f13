/** Keeps the values of secrets out of logs and error messages. */

type Secrets = Readonly<Record<string, string>>;

/** Masking shorter values, such as `1`, would make a text unreadable. */
const maskedLengthMin = 6;

/** Replaces each line of a secret with `[NAME]`. By default, the secrets are the variables that `AMPMESH_SECRETS` lists. */
export function maskSecrets(text: string, secrets: Secrets = readListedSecrets()): string {
  const lines = Object.entries(secrets)
    .flatMap(([name, value]) => value.split(/\r?\n/).map((line) => ({ name, line })))
    .filter(({ line }) => line.length >= maskedLengthMin)
    .flatMap(({ name, line }) => listSpellings(line).map((spelling) => ({ name, line: spelling })));
  // One secret can contain another, as a URL contains a user name.
  lines.sort((a, b) => b.line.length - a.line.length);
  return lines.reduce((rest, { name, line }) => rest.replaceAll(line, () => `[${name}]`), text);
}

/** HTTP clients quote the URL of a failed request. */
function listSpellings(value: string): readonly string[] {
  const inForm = String(new URLSearchParams({ '': value })).slice(1);
  return [...new Set([value, encodeURIComponent(value.toWellFormed()), inForm])];
}

function readListedSecrets(): Secrets {
  const variables = globalThis.process?.env ?? {};
  const names = variables.AMPMESH_SECRETS?.split(',') ?? [];
  return Object.fromEntries(names.map((name) => [name, variables[name] ?? '']));
}
