/** `ampmesh mesh operators`: the nodes that may issue tokens, and invite and remove nodes. */
import type { Command } from 'commander';
import { readSavedText } from '../../apps/host/settings-file.ts';
import { readAgentKey } from '../../client/connection/index.ts';
import type { MeshChanged, MeshMembers } from '../../node/operator/index.ts';
import { toBase64Url } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type OperatorRecord, operatorDomain } from '../../protocol/identity/operator-record.ts';
import { signingBytes } from '../../protocol/signing/canonical.ts';
import {
  callAsOperator,
  type OperatorFlags,
  printUnheard,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { json, print, table } from '../terminal/screen.ts';

export function addOperatorCommands(mesh: Command): void {
  const operators = mesh
    .command('operators')
    .summary('list, add and remove the nodes that administer the mesh')
    .addHelpText(
      'before',
      `Examples:
  ampmesh mesh operators add beta                        at an operator; no restart is needed
  ampmesh mesh operators recover ampmesh-recovery.key    at any node, when all operators are lost
  ampmesh mesh operators remove alpha --keep-tokens
`,
    );
  const add = (name: string, summary: string) =>
    withOperatorFlags(operators.command(name, { isDefault: name === 'list' }).summary(summary));
  add(
    'list',
    'list the operator nodes, which administer the mesh. Also list the recovery keys, which can appoint a new operator node',
  ).action(async (flags: OperatorFlags) => {
    const members = await callAsOperator<MeshMembers>(flags, 'GET /members');
    print(flags.json === true ? json(members) : operatorTable(members));
  });
  add(
    'add <node>',
    'turn a node into an operator node. An operator node may issue access tokens, and invite or remove other nodes',
  ).action((node: string, flags: OperatorFlags) => change(flags, { change: 'add-operator', node }));
  add(
    'remove <node>',
    'remove a node or a recovery key from the list of operators. The access tokens that it issued are revoked',
  )
    .option(
      '--keep-tokens',
      "do not revoke the access tokens and invitations that the removed node issued. Never use this flag if that node's machine may have been stolen",
    )
    .action((node: string, flags: OperatorFlags & { readonly keepTokens?: boolean }) =>
      change(flags, { change: 'remove-operator', node, keepTokens: flags.keepTokens }),
    );
  add(
    'recover <key-file>',
    'turn this node into an operator node, for example after you lost all operator nodes. Give the recovery key file that "ampmesh init" created',
  ).action(async (file: string, flags: OperatorFlags) =>
    change(flags, { change: 'recover-operator', record: await signRecovery(file, flags) }),
  );
}

/** The key signs here, and never reaches the node. */
async function signRecovery(file: string, flags: OperatorFlags): Promise<OperatorRecord> {
  const key = await readAgentKey(readSavedText(file)).catch((cause: unknown) => {
    throw new AmpError('AMP-1502', `${file} is not a recovery key.`, { file }, cause);
  });
  const { did, meshId } = await callAsOperator<{ did: string; meshId: string }>(flags, 'GET /status');
  const fields = {
    record: 'operator',
    version: 1,
    mesh: meshId,
    node: did,
    isOperator: true,
    at: Date.now(),
    signer: key.did,
  } as const;
  return { ...fields, sig: toBase64Url(await key.sign(signingBytes(operatorDomain, fields))) };
}

async function change(
  flags: OperatorFlags & { readonly keepTokens?: boolean },
  wanted: object,
): Promise<void> {
  const changed = await callAsOperator<MeshChanged>(flags, 'POST /members', wanted);
  if (flags.json === true) return print(json(changed));
  print(operatorTable(changed));
  if (changed.tokens?.length) {
    print(
      `Its tokens ${flags.keepTokens === true ? 'stay valid' : 'are revoked'}: ${changed.tokens.join(', ')}.`,
    );
  }
  printUnheard(changed.unheard);
}

function operatorTable({ nodes, operators }: MeshMembers) {
  const rows = operators.map((did) => {
    const node = nodes.find((member) => member.did === did);
    let state = 'recovery key, or never seen here';
    if (node !== undefined) state = node.answers ? 'answers' : 'does not answer';
    return [node?.name ?? '', `…${did.slice(-8)}`, state];
  });
  return table(['operator', 'DID', 'state'], rows);
}
