/** `ampmesh access consent`. */
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { openConsentFile } from '../../apps/sources/consent/consent-file.ts';
import { formatLevels } from '../../apps/sources/consent/formats.ts';
import { prepareConsent } from '../../server/service/record-consent.ts';
import { hasService } from '../../server/service/service-client.ts';
import { readServiceState } from '../../server/service/service-file.ts';
import { print } from '../terminal/screen.ts';
import { describePending } from './describe-pending.ts';

const newFormats =
  'the formats that upgrades have added: Parquet, backups and further compressions of logs, and all of a shared git history';

export async function consentToShares(agents: readonly string[], isDryRun = false): Promise<void> {
  const parts = hasService() ? readServiceState().parts : {};
  for (const agent of agents) {
    const name = agent.replace(/-0$/, '');
    const { pending, hasNewFormats, record } = await prepareConsent(agent, parts[name]);
    if (!isDryRun) record();

    const subject = `${name} ${isDryRun ? 'would also share' : 'now also shares'}`;
    for (const line of describePending(`${subject}:`, pending)) print(line);
    if (hasNewFormats) print(`${subject} ${newFormats}.`);
    if (pending.waiting.length > 0) {
      print(
        'A mask does not follow values into a copy or a dump. To withhold one, repeat "ampmesh add" with --mask or --exclude.',
      );
    } else if (!hasNewFormats) {
      print(`Nothing in ${name} waits for consent.`);
    }
  }
}

export function consentToFormats(agents: readonly string[], isDryRun = false): void {
  for (const agent of isDryRun ? [] : agents) {
    const file = openConsentFile(folderOfAgent(agent));
    file.write({ ...file.read(), formats: formatLevels.current });
  }
  print(
    `All shares here ${isDryRun ? 'would' : 'now'} include ${newFormats}. For new columns, copies and dumps, name a share.`,
  );
}
