/** The secrets, budgets and audiences that an upgrade has written into this machine's state file. */
import { readAudienceFile, writeAudienceFile } from '../../../apps/documents/host/audience-file.ts';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { defaultBudgetText, describeAddCommand } from '../../../protocol/models/model-budgets.ts';
import {
  type InheritedGrants,
  readInheritedGrants,
  settleGrants,
} from '../../../server/service/inherited-grants.ts';
import { hasPeople } from '../../../server/service/open-shares.ts';
import { findNamedSecrets, listSecrets } from '../../../server/service/part-secrets.ts';
import { askService } from '../../../server/service/service-client.ts';
import {
  editServiceFile,
  type PartEntry,
  readServiceState,
  setPartFields,
} from '../../../server/service/service-file.ts';
import { findNodes } from '../../connect/find-nodes.ts';
import type { OperatorFlags } from '../../connect/operator-calls.ts';
import type { WideGrant } from './wide-grant.ts';

export async function findPartGrants(flags: OperatorFlags): Promise<readonly WideGrant[]> {
  const inherited = readInheritedGrants();
  const service = await askService();
  const node = findNodes(flags, 'operator')[0]!;
  if (service?.node.httpUrl !== node.httpUrl || service.fileProblem !== undefined) return [];

  // Without people, a new share is open too.
  const mayClose = inherited.values().some(({ open }) => open) && (await hasPeople(node));
  const grants: WideGrant[] = [];

  for (const [name, entry] of Object.entries(readServiceState().parts)) {
    const { secrets = [], budget, open } = inherited.get(name) ?? {};
    const unnamed = await listUnnamed(entry, secrets);

    if (unnamed.length > 0) grants.push(describeSecrets(name, entry, unnamed));
    if (budget && entry.budget === 'none') grants.push(describeBudget(name));
    if (open && mayClose && isOpen(name)) grants.push(describeAudience(name));
  }
  return grants;
}

async function listUnnamed(entry: PartEntry, inherited: readonly string[]): Promise<readonly string[]> {
  const listed = inherited.filter((name) => listSecrets(entry).includes(name));
  // While its agent file is broken, nobody can tell which secrets a part needs. `status` reports that file.
  const named = listed.length === 0 ? [] : await findNamedSecrets(entry).catch(() => listed);
  return listed.filter((name) => !named.includes(name));
}

const isOpen = (name: string) => readAudienceFile(folderOfAgent(`${name}-0`))?.rule.audience === undefined;

function describeSecrets(name: string, entry: PartEntry, unnamed: readonly string[]): WideGrant {
  const kept = listSecrets(entry).filter((secret) => !unnamed.includes(secret));
  return {
    kind: 'secrets',
    name,
    what: `${name} gets secrets that it does not name: ${unnamed.join(', ')}.`,
    change: `${name} loses ${unnamed.join(', ')}.`,
    keep: 'add it again with --env NAME',
    narrow: () => changePart(name, { secrets: kept.length > 0 ? kept : undefined }, { secrets: unnamed }),
  };
}

function describeBudget(name: string): WideGrant {
  return {
    kind: 'budget',
    name,
    what: `The hosted models of ${name} have no budget.`,
    change: `${name} gets a budget of ${defaultBudgetText}.`,
    keep: `${describeAddCommand(name)} --budget none`,
    narrow: () => changePart(name, { budget: undefined }, { budget: true }),
  };
}

function describeAudience(name: string): WideGrant {
  return {
    kind: 'audience',
    name,
    what: `Everybody in the mesh can read ${name}.`,
    change: `Only you can read ${name}, until you run: ampmesh access set "${name}" --with NAMES`,
    keep: `ampmesh access set "${name}" --open`,
    async narrow() {
      writeAudienceFile(folderOfAgent(`${name}-0`), { audience: [] }, { audience: [], admitsTeam: true });
      await changePart(name, { open: undefined, with: [] }, { open: true });
    },
  };
}

async function changePart(name: string, fields: PartEntry, settled: InheritedGrants): Promise<void> {
  await editServiceFile((document, { parts }) => {
    if (Object.hasOwn(parts, name)) setPartFields(document, name, fields);
  });
  settleGrants(name, settled);
}
