/** Who may deploy where: `deploy invite` and `dismiss` for a deployer, and `allow` and `revoke` for a machine's owner. */

import { existsSync } from 'node:fs';
import { findConfinementProblem } from '../../apps/build/sandbox/confine.ts';
import { admitPass } from '../../apps/deploy/plan/change-plan.ts';
import { openPass, type PassLink, readPassLink, writePassLink } from '../../apps/deploy/plan/pass.ts';
import { readSavedText } from '../../apps/host/settings-file.ts';
import { machineName } from '../../node/local/home-folder.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { readLocalView } from '../../node/local/node-client.ts';
import { setTitle } from '../../node/local/own-command.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { addPart, listParts, type PartStatus, removePart } from '../../server/service/index.ts';
import {
  type DeployerSettings,
  describeUnconfined,
  passFileOf,
} from '../../server/service/parts/deployer-part.ts';
import { askService } from '../../server/service/service-client.ts';
import { readServiceState } from '../../server/service/service-file.ts';
import { defaultOwner } from '../../server/service/supervisor.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { mayAsk } from '../service/review-share.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, json, note, print } from '../terminal/screen.ts';
import { asDeployer, checkName, type Deployer, toName } from './as-deployer.ts';

/** Returns the link of the pass with this name, which is created if it is new. */
export async function issuePass(
  { agent, key, change }: Deployer,
  name: string,
  labels?: readonly string[],
): Promise<string> {
  let seed = '';
  const { serial } = await change(async (plan) => {
    ({ seed } = await admitPass(plan, key, name, labels));
  });
  return writePassLink({ mesh: agent.mesh, deployer: key.did, from: defaultOwner(), seed, serial });
}

export async function inviteHosts(
  name: string,
  flags: NodeChoice & { readonly label: readonly string[] },
): Promise<void> {
  checkName('the name of a pass', name);
  const labels =
    flags.label.length === 0 ? undefined : flags.label.map((label) => checkName('a label', label));
  const link = await asDeployer(flags, (deployer) => issuePass(deployer, name, labels));
  if (flags.json === true) return print(json({ name, link }));
  print(link);
  note(
    '',
    'On each machine that should run your agents, run: ampmesh deploy allow "LINK"',
    `Keep the link secret, because its holder gets your deployments' secrets. It works until "ampmesh deploy dismiss ${name}".`,
  );
}

export async function dismissHosts(name: string, flags: NodeChoice): Promise<void> {
  await asDeployer(flags, ({ change }) =>
    change((plan) => {
      const names = plan.passes.map((pass) => pass.name);
      if (!names.includes(name)) {
        throw new AmpError(
          'AMP-1502',
          `You have no pass "${name}".${suggest(name, names)} You have: ${names.join(', ') || 'none'}.`,
        );
      }
      plan.passes = plan.passes.filter((pass) => pass.name !== name);
    }),
  );
  if (flags.json === true) return print(json({ dismissed: name }));
  print(
    `The hosts with the pass ${name} get no more replicas or secrets. If you distrust them, change the secrets that they had.`,
  );
}

export interface ConfineFlags {
  readonly unconfined?: boolean | undefined;
  readonly json?: boolean | undefined;
}

/**
 * Decides whether new deployed code is confined here. Where that cannot work, it asks in a terminal.
 * @throws AmpError AMP-2107 in a script, or if the user declines
 */
export async function chooseConfinement(flags: ConfineFlags): Promise<boolean> {
  if (flags.unconfined) return false;
  const problem = await findConfinementProblem();
  if (problem === undefined) return true;

  const refusal = describeUnconfined(problem);
  if (mayAsk(flags) && (await confirm(`${refusal.what} Run it unconfined?`))) return false;
  throw refusal;
}

/**
 * Lets the deployer of a link run code on this machine. Its earlier pass is replaced, and its confinement stays.
 * @param hide further paths that its code must not read
 * @throws AmpError AMP-1502, AMP-2107
 */
export async function allowLink(
  link: PassLink,
  flags: ConfineFlags,
  hide?: readonly string[],
): Promise<PartStatus> {
  const [parts, service] = await Promise.all([listParts(), askService()]);
  if (parts === undefined) {
    throw new AmpError('AMP-1502', 'This machine has no service yet. Run "ampmesh up" first.');
  }
  const node = listLocalNodes().find(({ pid }) => pid === service?.node.pid);
  const status =
    node &&
    (await readLocalView<{ meshId: string; isPersonal?: true; isServeOnly?: true }>(
      accessOf(node, 'operator', undefined),
      '/status',
    ));
  if (status !== undefined && status.meshId !== link.mesh) {
    throw new AmpError(
      'AMP-1502',
      'The link is for another mesh.',
      {},
      undefined,
      'Join the deployer\'s mesh first, with a link from "ampmesh invite".',
    );
  }
  if (status?.isPersonal === true) {
    const todo = 'To trust it, run on an operator node: ampmesh access tighten MACHINE --undo';
    throw new AmpError(
      'AMP-1212',
      `A ${status.isServeOnly ? 'serve-only' : 'personal'} machine cannot host deployments.`,
      {},
      undefined,
      todo,
    );
  }
  const usual = `deploy-${toName(link.from)}`;
  const name =
    parts.find(({ kind, target }) => kind === 'deployer' && target === link.deployer)?.name ??
    (parts.some((part) => part.name.toLowerCase() === usual) ? `${usual}-${link.deployer.slice(-6)}` : usual);
  const earlier = readServiceState().parts[name] as DeployerSettings | undefined;
  const confine =
    earlier === undefined || flags.unconfined ? await chooseConfinement(flags) : earlier.confine;
  const hidden = [...new Set([...(earlier?.hide ?? []), ...(hide ?? [])])];

  writePrivateFile(passFileOf(name), writePassLink(link));
  // A process of its own keeps a crash of another part away from the replicas.
  return addPart(name, {
    deployer: link.deployer,
    pass: openPass(link.seed).did,
    isolate: true,
    confine,
    ...(hidden.length > 0 && { hide: hidden }),
  });
}

/** Without a link, the user allows their own key. */
export async function allowDeployer(
  given: string | undefined,
  flags: NodeChoice & ConfineFlags,
): Promise<void> {
  // Every user of a machine can read a command line, until the process writes over it.
  setTitle('deploy');
  let text: string;
  if (given === undefined) {
    text = await asDeployer(flags, (deployer) => issuePass(deployer, toName(machineName())));
  } else if (given === '-' || (!given.startsWith('ampmesh:') && existsSync(given))) {
    text = readSavedText(given);
  } else {
    text = given;
  }

  const link = readPassLink(text);
  const part = await allowLink(link, flags);
  if (part.problem !== undefined) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json(part));

  const isConfined =
    readServiceState().parts[part.name]?.confine !== false && !(await findConfinementProblem());
  print(
    `${link.from} (${link.deployer}) may now run code on this machine.`,
    isConfined
      ? "That code cannot read ampmesh's keys or your parts' secrets. It is not sandboxed: it can use your other files and your network."
      : 'That code is not sandboxed. It can do all that your user can: read your files and keys, and use your network.',
    ...(part.problem === undefined ? [] : [`The part ${part.name} fails: ${part.problem}`]),
    ...(part.state === 'stopped' ? ['It starts with the service: run "ampmesh up".'] : []),
    'To end this, run:',
    command('ampmesh', 'deploy', 'revoke', part.name),
  );
}

export async function revokeDeployer(wanted: string | undefined): Promise<void> {
  const all = ((await listParts()) ?? []).filter(({ kind }) => kind === 'deployer');
  const found = all.filter(
    ({ name, target }) =>
      wanted === undefined || [name, target].includes(wanted) || name === `deploy-${wanted}`,
  );
  if (found.length !== 1) {
    const names = all.map(({ name }) => name).join(', ');
    throw new AmpError(
      'AMP-1502',
      all.length === 0 ? 'This machine allows no deployer.' : `Name one of the deployers: ${names}.`,
    );
  }
  print(
    `Revoked ${(await removePart(found[0]!.name)).name}. Its replicas have stopped, and its bundles and secrets are deleted.`,
  );
}
