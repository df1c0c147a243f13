/** An agent file as a part of the service. */

import * as z from 'zod';
import { readAgentFile } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { partRuleFields } from '../../../protocol/privacy/index.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';

const schema = z.strictObject({
  agent: z.string().min(1),
  count: z.int().min(1).max(1_000).optional(),
  ...partRuleFields,
});

export const agentPart: PartKind<z.infer<typeof schema>> = {
  schema,
  check: ({ agent }) => void readAgentFile(resolveStatePath(agent)),
  files: ({ agent }) => [resolveStatePath(agent)],
  async run({ agent, count = 1 }, context) {
    const { openModelKind } = await import('../../../apps/launch/yaml/llm-agent-kind.ts');
    await context.runAgents(await openModelKind(resolveStatePath(agent), context.warn), { count });
  },
};
