/** `ampmesh access consent`. */
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { openConsentFile } from '../../apps/sources/consent/consent-file.ts';
import { formatLevels } from '../../apps/sources/consent/formats.ts';
import { recordConsent } from '../../server/service/record-consent.ts';
import { hasService } from '../../server/service/service-client.ts';
import { readServiceState } from '../../server/service/service-file.ts';
import { print } from '../screen.ts';

export async function consentToShares(agents: readonly string[]): Promise<void> {
  const parts = hasService() ? readServiceState().parts : {};
  for (const agent of agents) {
    const name = agent.replace(/-0$/, '');
    await recordConsent(agent, parts[name]);
    print(`${name} now shares its present files and columns. Its masks, tables and exclusions still apply.`);
  }
}

export function consentToFormats(agents: readonly string[]): void {
  for (const agent of agents) {
    const file = openConsentFile(folderOfAgent(agent));
    file.write({ ...file.read(), formats: formatLevels.current });
  }
  print(
    'All shares here now include the formats that this release reads. For new columns, copies and dumps, name a share.',
  );
}
