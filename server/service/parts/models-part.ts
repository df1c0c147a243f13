/** A shared model server as a part of the service. */
import * as z from 'zod';
import { modelShareSchema } from '../../../agents/sharing/share-settings.ts';
import { openSecrets } from '../../../agents/yaml/read-agent-file.ts';
import type { PartKind } from '../part-kind.ts';
import { resolveStatePath } from '../service-file.ts';

const { url, ...options } = modelShareSchema.shape;
const schema = z.strictObject({ models: url, ...options });

export const modelsPart: PartKind<z.infer<typeof schema>> = {
  schema,
  async run({ models, ...settings }, { name, runAgents, report }) {
    const { createModelShareKind } = await import('../../../agents/sharing/model-share.ts');
    const secrets = openSecrets(resolveStatePath('service.yaml'));
    await runAgents(createModelShareKind(name, { url: models, ...settings }, secrets, report));
  },
};
