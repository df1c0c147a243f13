/** Chosen tables and views of a PostgreSQL database as a source. */
import * as z from 'zod';
import { audienceListSchema } from '../../../apps/documents/host/audience-file.ts';
import { toMaskInit } from '../../../apps/masking/masker/fields.ts';
import { partRuleFields } from '../../../protocol/privacy/index.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';
import { folderNameInMesh } from './folder-part.ts';

const schema = z
  .strictObject({
    postgres: z.string().refine((url) => /^postgres(?:ql)?:/.test(url) && URL.parse(url)?.password === '', {
      error: 'It must be a postgres:// URL without a password',
    }),
    password: z
      .string()
      .regex(/^(?:env|file):./, 'It must be env:NAME or file:PATH')
      .optional(),
    tables: z.array(z.string().min(1)).min(1),
    with: audienceListSchema.optional(),
    readers: audienceListSchema.optional(),
    unmask: z.array(z.string().min(1)).optional(),
    mask: z.array(z.string().min(1)).optional(),
    daily: partRuleFields.daily,
    include: z.array(z.literal('queries')).optional(),
    hosted: z.boolean().optional(),
  })
  .refine((entry) => entry.with !== undefined || (entry.readers === undefined && entry.hosted !== false), {
    error: 'Only a private source can limit its LLMs. Name its audience with `with`',
  });

export async function readPassword(place: string | undefined): Promise<string | undefined> {
  const { openSecrets } = await import('../../../apps/llm/agent-file/read-agent-file.ts');
  return openSecrets(resolveStatePath('service.yaml')).read(place);
}

export const postgresPart: PartKind<z.infer<typeof schema>> = {
  schema,
  async run(settings, { name, owner, runAgents }) {
    const { createPostgresKind } = await import('../../../apps/launch/folder/postgres-kind.ts');
    const kind = createPostgresKind(name, {
      server: { url: settings.postgres, password: await readPassword(settings.password) },
      tables: settings.tables,
      mask: settings.mask,
      ...toMaskInit(settings),
      allowsQueries: settings.include?.includes('queries') ?? false,
      daily: settings.daily,
      rule: { audience: settings.with, readers: settings.readers, allowsHosted: settings.hosted },
    });
    await runAgents(kind, { meshName: folderNameInMesh(owner, name) });
  },
};
