/**
 * Up to release 0.12.0, a part without a setting had every secret, no budget and no audience, and a key made no server
 * hosted. This migration writes that into the state file, so that the part keeps it.
 */
import { existsSync } from 'node:fs';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { readAudienceFile } from '../../apps/masking/stored-rule.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import {
  type InheritedGrants,
  inheritedGrantsFile,
  writeInheritedGrants,
} from '../../server/service/inherited-grants.ts';
import { describeEntry, isShare } from '../../server/service/part-kinds.ts';
import {
  isSecret,
  listGrantedSecrets,
  listSecrets,
  stateKeyVariable,
} from '../../server/service/part-secrets.ts';
import { isFromProfile } from '../../server/service/profile/applied-profiles.ts';
import { serviceFile } from '../../server/service/service-client.ts';
import {
  editServiceFile,
  type PartEntry,
  readServiceVariables,
  resolveStatePath,
  setPartFields,
} from '../../server/service/service-file.ts';

/** A file that no service has run, such as one from cloud-init, gets today's defaults. @throws AmpError AMP-1501 */
export async function writeOutGrants(): Promise<void> {
  if (existsSync(inheritedGrantsFile())) return;
  const hasRun = existsSync(serviceFile()) && existsSync(homeFolder('service', 'last-valid.yaml'));
  if (!hasRun) return writeInheritedGrants(new Map());

  // The supervisor stays small without this module.
  const { isHostedModel } = await import('../../apps/llm/agent/confine.ts');
  const wasHosted = (entry: PartEntry) => isHostedEntry(entry, (endpoint) => isHostedModel({ endpoint }));
  const grants = new Map<string, InheritedGrants>();
  await editServiceFile((document, { parts }) => {
    // This field stays, so that a repetition after a crash comes to the same result.
    const hadAllSecrets = document.get('secrets') !== 'own';

    for (const [name, entry] of Object.entries(parts)) {
      const secrets = hadAllSecrets ? listUnnamedSecrets(entry) : [];
      const budget =
        (typeof entry.models === 'string' && (entry.budget ?? 'none') === 'none' && wasHosted(entry)) ||
        undefined;
      const isLocal = typeof entry.models === 'string' && entry.key !== undefined && !wasHosted(entry);
      const open = isOpenShare(name, entry) || undefined;

      grants.set(name, { secrets, budget, open });
      setPartFields(document, name, {
        ...(secrets.length > 0 && { secrets: [...new Set([...listSecrets(entry), ...secrets])] }),
        ...(budget && { budget: 'none' }),
        ...(isLocal && { hosted: false }),
        ...(open && { open }),
      });
    }
  });
  writeInheritedGrants(grants);
}

function listUnnamedSecrets(entry: PartEntry): readonly string[] {
  if (describeEntry(entry).kind === 'deployer') return [];
  const named = [stateKeyVariable, ...listGrantedSecrets({ ...entry, secrets: undefined })];
  return Object.keys(readServiceVariables()).filter((name) => isSecret(name) && !named.includes(name));
}

function isHostedEntry(
  { models, hosted, provider, only }: PartEntry,
  isHosted: (url: string) => boolean,
): boolean {
  if (typeof hosted === 'boolean') return hosted;
  // A local Ollama passes the models with this tag on to its makers' servers.
  const hasCloudModel = [only ?? []].flat().some((name) => /[:-]cloud$/.test(String(name)));
  return provider !== undefined || hasCloudModel || isHosted(String(models));
}

/**
 * A profile states its own audiences, and the owner of an assistant has chosen the audience of its notes in the
 * home folder.
 */
function isOpenShare(name: string, entry: PartEntry): boolean {
  if (!isShare(entry) || entry.with !== undefined || isFromProfile(name)) return false;
  if (typeof entry.folder === 'string' && resolveStatePath(entry.folder).startsWith(homeFolder())) {
    return false;
  }
  try {
    return readAudienceFile(folderOfAgent(`${name}-0`))?.rule.audience === undefined;
  } catch {
    // While its rule is damaged, a share refuses everybody.
    return false;
  }
}
