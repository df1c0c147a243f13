/** A shared model server as a part of the service. */
import * as z from 'zod';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { describeModelShare } from '../../../apps/llm/sharing/describe-share.ts';
import { modelShareSchema } from '../../../apps/llm/sharing/share-settings.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';

const { url, ...options } = modelShareSchema.shape;
const schema = z.strictObject({ models: url, ...options });

export const modelsPart: PartKind<z.infer<typeof schema>> = {
  schema,
  async run({ models, ...given }, { name, runAgents, report }) {
    const { createModelShareKind, readModelServer } = await import(
      '../../../apps/llm/sharing/model-share.ts'
    );
    const secrets = openSecrets(resolveStatePath('service.yaml'));
    const settings = { url: models, ...given };
    // `ampmesh add` prints the summary as soon as the part runs. If this fails, the agent reports why.
    report({
      summary: await readModelServer(name, settings, secrets).then(describeModelShare, () => undefined),
    });
    await runAgents(
      createModelShareKind(name, settings, secrets, ({ summary, problem }) => report({ summary, problem })),
    );
  },
};
