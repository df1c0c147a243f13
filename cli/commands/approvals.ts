/** `ampmesh approvals`: lists agents' requests for approval, and approves or denies them. */
import type { Command } from 'commander';
import { stringify } from 'yaml';
import { request } from '../../node/local/node-client.ts';
import type { PendingApproval } from '../../node/runtime/decisions/index.ts';
import { summariseAnswer } from '../../protocol/decisions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { hasKeepers } from '../jobs/has-keepers.ts';
import { block, json, note, print } from '../terminal/screen.ts';
import type { ListedApproval } from '../workflows/flow-approvals.ts';

interface ApprovalFlags extends NodeChoice {
  readonly all?: boolean;
  readonly option?: string;
  readonly reason?: string;
}

const loadFlows = () => import('../workflows/flow-approvals.ts');

/** The maximum length of a field in the list. `show` prints all of it. */
const fieldCharsMax = 300;
/** The prefix of each line that an agent wrote. */
const quoted = '  │ ';

export function addApprovalsCommand(program: Command): void {
  const approvals = program
    .command('approvals')
    .summary('list and answer approval requests')
    .addHelpText(
      'before',
      `Examples:
  ampmesh approvals list
  ampmesh approvals show 01890a5d
  ampmesh approvals approve 01890a5d --option cache --reason "seen it before"
  ampmesh approvals deny 01890a5d --reason "not on a Friday"
`,
    );
  addNodeFlags(approvals.command('list', { isDefault: true }).summary('list pending requests'))
    .option('--all', 'include answered requests')
    .action(list);
  addNodeFlags(
    approvals
      .command('show <id>')
      .summary("show an approval request, its possible answers and the agents' opinions"),
  ).action(show);
  for (const verdict of ['approve', 'deny'] as const) {
    const command = addNodeFlags(approvals.command(`${verdict} <id>`).summary(`${verdict} a request`));
    command.option('--reason <text>', 'reason for your decision, which is stored with the decision');
    if (verdict === 'approve') {
      command.option('--option <text>', 'the answer to choose, if the request offers several options');
    }
    command.action((id: string, flags: ApprovalFlags) => answer(id, verdict, flags));
  }
}

async function list(flags: ApprovalFlags): Promise<void> {
  const all = await readApprovals(flags);
  const shown = all.filter((approval) => flags.all === true || approval.answer === undefined);
  if (flags.json === true) return print(json(shown));
  if (shown.length === 0) return print('No approvals are waiting.');
  for (const approval of shown) {
    const { question, options, answer: given } = approval;
    const field = (label: string, value: string) =>
      value === '' ? [] : [`  ${label.padEnd(8)} ${printableLine(value, fieldCharsMax)}`];
    print(
      approval.id,
      ...field('from', nameAsker(approval)),
      ...field('token', approval.tokenName ?? ''),
      ...field('question', question),
      ...field('why', approval.why ?? ''),
      ...field('touches', describeTarget(approval)),
      ...field('options', options.join(', ')),
      ...field('answer', given === undefined ? '' : summariseAnswer(given)),
    );
  }
  if (shown.some(({ answer }) => answer === undefined)) {
    note('To decide: ampmesh approvals approve ID, or deny ID. The start of the id is enough.');
  }
}

/** Prints the full question and action, because the reader decides based on them. */
async function show(id: string, flags: ApprovalFlags): Promise<void> {
  const approval = await findOne(flags, id);
  if (flags.json === true) return print(json(approval));
  const field = (label: string, value: string) => print(`${label.padEnd(9)} ${printableLine(value)}`);
  print('question', block(approval.question, quoted));
  field('from', `${approval.fromName ?? ''} ${approval.from}`);
  if (approval.tokenName !== undefined) field('token', approval.tokenName);
  if (approval.why !== undefined) field('why', approval.why);
  for (const option of approval.options) field('option', option);
  const message = readHeld(approval);
  if (message !== undefined) {
    const { id: _, mesh: _mesh, from: _from, name: _name, sig: _sig, at: _at, ...said } = message;
    field('touches', describeTarget(approval));
    print('would say', block(JSON.stringify(said, null, 2), quoted));
  } else {
    if (approval.space !== undefined) field('space', approval.space);
    // Print the arguments as YAML, which keeps the line breaks of multi-line text.
    if (
      typeof approval.opinions === 'object' &&
      approval.opinions !== null &&
      'arguments' in approval.opinions
    ) {
      print('would call', block(stringify(approval.opinions, { lineWidth: 0 }).trimEnd(), quoted));
    } else if (approval.opinions !== undefined) {
      print('opinions', block(JSON.stringify(approval.opinions, null, 2), quoted));
    }
  }
  if (approval.answer !== undefined) {
    field(
      'answer',
      approval.answer.isWithdrawn ? summariseAnswer(approval.answer) : JSON.stringify(approval.answer),
    );
  }
}

/** Names the requesting agent. Agents choose their own names, so the end of the DID is appended. */
function nameAsker({ from, fromName }: PendingApproval): string {
  return `${printableLine(fromName ?? '', 40)} …${from.slice(-8)}`.trim();
}

/** Describes the receiver and the action of a message that is held for approval. */
function describeTarget(approval: PendingApproval): string {
  const message = readHeld(approval);
  if (message === undefined) return '';
  const { to, space, context, type } = message;
  const whom = typeof to === 'string' || to === undefined ? to : JSON.stringify(to);
  const where = space === undefined ? 'the whole mesh' : `space ${space}`;
  const action = typeof context?.action === 'string' ? `${context.action}: ` : '';
  return `${action}${type} to ${whom ?? where}`;
}

function readHeld({ held }: PendingApproval): Envelope | undefined {
  return held === undefined ? undefined : (JSON.parse(held) as Envelope);
}

async function answer(id: string, verdict: 'approve' | 'deny', flags: ApprovalFlags): Promise<void> {
  const node = findNodes(flags, 'operator')[0]!;
  const approval = await findOne(flags, id);
  const { option, reason } = flags;
  if (option !== undefined && !approval.options.includes(option)) {
    throw new AmpError('AMP-1502', `--option must be one of ${approval.options.join(', ')}.`, { option });
  }
  const post = () =>
    request(node, `/approvals/${approval.id}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ verdict, option, reason }),
    });
  const body =
    approval.run === undefined
      ? await (await post()).json()
      : await (await loadFlows()).answerInRun(approval, { verdict, option, reason }, flags);
  const done = verdict === 'approve' ? 'approved' : 'denied';
  print(flags.json === true ? json(body) : `${done}: ${printableLine(approval.question)}`);
}

/** Finds an approval by its id or an id prefix. */
async function findOne(flags: ApprovalFlags, id: string): Promise<ListedApproval> {
  const found = (await readApprovals(flags)).filter((approval) => approval.id.startsWith(id));
  if (found.length === 1) return found[0]!;
  throw new AmpError(
    'AMP-1859',
    found.length === 0
      ? `No approval request has the id "${id}".`
      : `"${id}" matches several approval requests.`,
    {
      id,
    },
  );
}

async function readApprovals(flags: ApprovalFlags): Promise<readonly ListedApproval[]> {
  const node = findNodes(flags, 'operator')[0]!;
  const response = await request(node, '/approvals', {});
  if (response.headers.has('x-amp-incomplete')) {
    note(
      'Warning: The approvals of calls with a key are missing, because the keepers do not answer. See "ampmesh queue keepers".',
    );
  }
  const ofNode = (await response.json()) as PendingApproval[];
  if (response.headers.has('x-amp-incomplete') || !(await hasKeepers([node]))) return ofNode;
  return [...ofNode, ...(await (await loadFlows()).listFlowApprovals(ofNode, flags))];
}
