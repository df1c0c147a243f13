/** Model servers that the service runs and shares, as a part of it. */
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { type ServeSettings, serveSchema } from '../../../apps/llm/sharing/share-settings.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';

export const servePart: PartKind<ServeSettings> = {
  schema: serveSchema,
  async run(settings, { name, node, log, report, runAgents }) {
    const { openServers } = await import('../../../apps/llm/sharing/serving/open-servers.ts');
    const { kind, count } = await openServers(settings, {
      name,
      node,
      cwd: resolveStatePath(settings.cwd ?? '~'),
      secrets: openSecrets(resolveStatePath('service.yaml')),
      log,
      onHealth: report,
    });
    await runAgents(kind, { count });
  },
};
