/**
 * Converts an `.mcp.json` (Claude Code, Claude Desktop, Cursor, VS Code) into `tools` entries of an agent file.
 * @see https://code.claude.com/docs/en/mcp
 */
import { type ParseError, parse, printParseErrorCode } from 'jsonc-parser';
import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';

const texts = z.record(z.string(), z.coerce.string()).default({});
const servers = z.record(
  z.string(),
  z.looseObject({
    type: z.string().optional(),
    command: z.string().optional(),
    args: z.array(z.coerce.string()).default([]),
    env: texts,
    url: z.string().optional(),
    headers: texts,
    disabled: z.boolean().optional(),
  }),
);
const fileSchema = z.looseObject({ mcpServers: servers.optional(), servers: servers.optional() });

/** `warn` gets one sentence for each field that is ignored. @throws AmpError AMP-1501 */
export function importMcpJson(path: string, text: string, warn: (line: string) => void): readonly object[] {
  function fail(what: string): never {
    throw new AmpError('AMP-1501', `${path}: ${what}.`, { file: path });
  }
  const errors: ParseError[] = [];
  const read = fileSchema.safeParse(parse(text, errors, { allowTrailingComma: true }));
  if (errors[0] !== undefined) {
    fail(
      `invalid JSON in line ${text.slice(0, errors[0].offset).split('\n').length} (${printParseErrorCode(errors[0].error)})`,
    );
  }
  if (!read.success) fail(z.prettifyError(read.error).replaceAll(/\s+/g, ' '));
  const { mcpServers, servers: ofVsCode, ...others } = read.data;
  for (const field of Object.keys(others)) warn(`${path}: the field \`${field}\` is ignored.`);

  const variable = /\$\{(?:env:)?([^}:]+)(?::-([^}]*))?\}/g;
  const expand = (value: string) =>
    value.replaceAll(
      variable,
      (found, name: string, fallback?: string) =>
        process.env[name] || (fallback ?? fail(`${found} is not set in the environment`)),
    );
  /** A value that is one variable becomes `env:NAME`, which the agent hides in the output of tools. */
  const expandSecret = (value: string) => value.replace(/^\$\{(?:env:)?(\w+)\}$/, 'env:$1');
  const expandAll = (all: Record<string, string>) =>
    Object.fromEntries(Object.entries(all).map(([name, value]) => [name, expand(expandSecret(value))]));

  const entries = Object.entries({ ...mcpServers, ...ofVsCode }).flatMap(([name, server]): object[] => {
    const { type, command, args, env, url, headers, disabled, ...ignored } = server;
    if (disabled === true) return [];
    for (const field of Object.keys(ignored)) warn(`${path}: the field \`${field}\` of ${name} is ignored.`);
    if (command !== undefined) return [{ mcp: [command, ...args].map(expand), env: expandAll(env) }];
    if (url === undefined) fail(`the server ${name} needs a command or a url`);
    if (type === 'sse' || type === 'ws') {
      fail(`the server ${name} uses ${type}; only stdio and streamable HTTP are supported`);
    }
    return [{ mcp: [expand(url)], headers: expandAll(headers) }];
  });
  return entries.length > 0 ? entries : fail('it lists no enabled server under "mcpServers"');
}
