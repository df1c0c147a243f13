/** A shared MCP server as a part of the service. */

import * as z from 'zod';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { toolShareSchema } from '../../../apps/llm/sharing/share-settings.ts';
import { partRuleFields } from '../../../protocol/privacy/index.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';

const schema = toolShareSchema.extend({ cwd: z.string().min(1).optional(), daily: partRuleFields.daily });

export const mcpPart: PartKind<z.infer<typeof schema>> = {
  schema,
  async run({ cwd = '.', daily: _, ...settings }, { name, warn, runAgents }) {
    const { openToolShareKind } = await import('../../../apps/llm/sharing/tool-share.ts');
    const secrets = openSecrets(resolveStatePath('service.yaml'));
    const kind = await openToolShareKind(name, settings, { folder: resolveStatePath(cwd), secrets, warn });
    await runAgents(kind);
  },
};
