/** A read-only command, or one tool of an MCP server, as a source. */

import * as z from 'zod';
import { audienceListSchema } from '../../../apps/documents/host/audience-file.ts';
import { checkTemplate, takesIdentifier } from '../../../apps/sources/kinds/command/command-template.ts';
import { tableSettingsSchema } from '../../../apps/sources/kinds/command/table-settings.ts';
import { partRuleFields } from '../../../protocol/privacy/index.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';
import { folderNameInMesh } from './folder-part.ts';

const schema = z
  .strictObject({
    source: z.array(z.coerce.string()).min(1),
    /** The settings of an MCP server, as in a part of the kind `mcp`. `source` then names its tool. */
    server: z.record(z.string(), z.unknown()).optional(),
    cwd: z.string().min(1).optional(),
    /** A requester waits 20 s. */
    timeoutSeconds: z.number().positive().max(15).optional(),
    /** The exit codes besides 0 with which its output counts. */
    successCodes: z.array(z.int().min(0).max(255)).optional(),
    with: audienceListSchema.optional(),
    readers: audienceListSchema.optional(),
    unmask: z.array(z.string().min(1)).optional(),
    daily: partRuleFields.daily,
    include: z.array(z.literal('queries')).optional(),
    /** Shared logs that get its lines too. A query of all sources counts such a line only there. */
    copiedTo: z.array(z.string().min(1)).max(16).optional(),
    hosted: z.boolean().optional(),
    table: tableSettingsSchema.optional(),
  })
  .refine((entry) => entry.table === undefined || !takesIdentifier(entry.source), {
    error: 'A command with {id} cannot be a table',
  })
  .refine((entry) => entry.successCodes === undefined || entry.server === undefined, {
    error: 'A tool has no exit codes',
  })
  .refine((entry) => entry.with !== undefined || (entry.readers === undefined && entry.hosted !== false), {
    error: 'Only a private source can limit its LLMs. Name its audience with `with`',
  });

export type SourceSettings = z.infer<typeof schema>;

export const sourceTimeoutMs = ({ timeoutSeconds = 10 }: SourceSettings) => Math.ceil(timeoutSeconds * 1_000);

/** Starts the MCP server, if there is one. @throws AmpError if it does not start, or lacks the tool */
export async function openSourceKind(name: string, settings: SourceSettings, warn: (line: string) => void) {
  const { createSourceKind } = await import('../../../apps/launch/folder/source-kind.ts');
  const cwd = resolveStatePath(settings.cwd ?? '.');
  const server = settings.server && (await openServer(name, settings.server, cwd, warn));
  const close = async () => server?.close?.();
  try {
    const kind = createSourceKind(name, {
      words: settings.source,
      tools: server?.tools,
      cwd,
      timeoutMs: sourceTimeoutMs(settings),
      unmask: settings.unmask,
      allowsQueries: settings.include?.includes('queries'),
      copiedTo: settings.copiedTo?.map((path) => resolveStatePath(path)),
      successCodes: settings.successCodes,
      table: settings.table,
      daily: settings.daily,
      rule: { audience: settings.with, readers: settings.readers, allowsHosted: settings.hosted },
    });
    return { ...kind, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function openServer(name: string, settings: unknown, folder: string, warn: (line: string) => void) {
  const { openSecrets } = await import('../../../apps/llm/agent-file/read-agent-file.ts');
  const { openToolShareKind } = await import('../../../apps/llm/sharing/tool-share.ts');
  const secrets = openSecrets(resolveStatePath('service.yaml'));
  return openToolShareKind(name, settings as Parameters<typeof openToolShareKind>[1], {
    folder,
    secrets,
    warn,
  });
}

export const sourcePart: PartKind<SourceSettings> = {
  schema,
  check: ({ source }) => checkTemplate(source),
  async run(settings, { name, owner, warn, runAgents }) {
    await runAgents(await openSourceKind(name, settings, warn), { meshName: folderNameInMesh(owner, name) });
  },
};
