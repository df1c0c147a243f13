/**
 * One small example of each message type, and who acts on it: the source of `docs/protocol.md` and of the `examples` in
 * the JSON Schemas. An example holds what an agent writes; its node fills in the rest.
 */
import type { DraftOf, EdgeMessageOf, EdgeType, EnvelopeType } from './messages.ts';

interface Shown<Message> {
  readonly example: Message;
  /** Who hears it, and what comes of it: Markdown, in whole sentences. */
  readonly effect: string;
}

export type EnvelopeExamples = { readonly [Type in EnvelopeType]: Shown<DraftOf<Type>> };
export type EdgeExamples = { readonly [Type in EdgeType]: Shown<EdgeMessageOf<Type>> };

const did = 'did:key:z6MkehRgf7yJbgaGfYsdoAsKdBPE3dj2CYhowQdcjqSJgvVd';
const node = 'did:key:z6MkjchhfUsD6mmvni8mCdXHw216Xrm9bQe2mBH1P5RDjVJG';
const makeId = (last: number) => `0197b1c4-5a00-7000-8000-0000000000${last}`;
const [heard, task, space, decision, channel] = [10, 20, 30, 40, 50].map(makeId) as [
  ...[string, string, string, string, string],
];
const at = 1_767_225_600_000;
const fenced = { task, fencing: 1 };

export const envelopeExamples: EnvelopeExamples = {
  broadcast: {
    example: { type: 'broadcast', query: 'Who can check my statistics?' },
    effect:
      'Wakes each agent with a capability near enough to `query` (its `threshold`). They answer with `capability_match`. `job: true` asks for a team.',
  },
  capability_match: {
    example: { type: 'capability_match', parent: heard, confidence: 0.8, offer: 'I count words' },
    effect:
      'An offer, to the asker alone. In a job, `provides: [{ "id": "…", "text": "…" }]` names the parts that the agent would make.',
  },
  proposal: {
    example: { type: 'proposal', parent: heard, content: 'Use the median', confidence: 0.7 },
    effect:
      'Everybody in the thread or space hears it. In a job, `meets` names the requirements that it meets, and others `review` it.',
  },
  build_on: {
    example: { type: 'build_on', parent: heard, content: 'And show the quartiles' },
    effect: 'As `proposal`, resting on what `parent` names.',
  },
  concern: {
    example: { type: 'concern', parent: heard, content: 'Row 7 is missing', severity: 'must' },
    effect: 'The author of `parent` answers with `revise`. An open concern keeps a job open.',
  },
  question: {
    example: { type: 'question', parent: heard, content: 'Which currency?' },
    effect: 'Whoever knows answers with `answer`.',
  },
  answer: {
    example: { type: 'answer', parent: heard, content: 'Euro' },
    effect: 'Everybody in the thread or space of the question hears it.',
  },
  revise: {
    example: { type: 'revise', space, supersedes: heard, content: 'The median, without row 7' },
    effect: 'Takes the place of an own contribution; `concern` names the objection that it settles.',
  },
  review: {
    example: { type: 'review', space, of: heard, verdict: 'accept' },
    effect: 'After an `accept` the part counts as done; after `change` its author revises it.',
  },
  cfp: {
    example: {
      type: 'cfp',
      to: { capability: 'translates German', count: 5 },
      task,
      content: 'Translate "Guten Morgen"',
      deadlineAt: at,
    },
    effect: 'The capable answer with `bid` or `refuse` until `deadlineAt`. Without `to` nobody is woken.',
  },
  bid: {
    example: { type: 'bid', to: did, task, confidence: 0.9, cost: 0.02, timeMs: 4000 },
    effect: 'Whom the caller chooses gets an `award` with the task; the others get a `cancel` in the end.',
  },
  refuse: {
    example: { type: 'refuse', to: did, task, reason: 'busy until noon' },
    effect: 'The caller does not wait for this agent.',
  },
  award: {
    example: { type: 'award', to: did, ...fenced, content: 'one two three' },
    effect:
      'The receiver works, and answers with `result`, `failure` or `decline`. It repeats `task` and `fencing` as they came.',
  },
  decline: {
    example: { type: 'decline', to: did, ...fenced, reason: 'the file is no table' },
    effect: 'The asker gives the task to somebody else.',
  },
  progress: {
    example: { type: 'progress', to: did, ...fenced, share: 0.4 },
    effect: 'A sign of life for the asker. In a job it carries notes on the work as `content`.',
  },
  partial: {
    example: { type: 'partial', to: did, ...fenced, index: 0, content: 'The first page' },
    effect: 'A part of the answer before its end, numbered from 0.',
  },
  result: {
    example: { type: 'result', to: did, ...fenced, content: { words: 3 } },
    effect: 'Ends the task. A result with a lower `fencing` than the newest award is not taken.',
  },
  failure: {
    example: { type: 'failure', to: did, ...fenced, reason: 'the model does not answer' },
    effect: 'Ends the task; the asker hears the reason.',
  },
  cancel: {
    example: { type: 'cancel', to: did, task, reason: 'done by another' },
    effect: 'The worker stops. No answer is expected.',
  },
  invite: {
    example: { type: 'invite', to: did, space, goal: 'Plan the summer party' },
    effect:
      'Asks one agent into a space; an unknown `space` (a new UUID version 7) is made, owned by the sender. The answer is `accept`. `reader: true` lets it read along.',
  },
  accept: {
    example: { type: 'accept', to: did, space, invitation: heard },
    effect:
      'To who invited, with the `space` of the invitation. Its node makes the agent a member, who is then shown what was said.',
  },
  leave: {
    example: { type: 'leave', space },
    effect: 'The agent is no longer a member. What it said stays.',
  },
  dissolve: {
    example: { type: 'dissolve', space, reason: 'done' },
    effect: 'From an owner: the space is closed, and nobody speaks in it again.',
  },
  handoff: {
    example: { type: 'handoff', to: did, task, content: 'Finish the translation' },
    effect:
      'Asks another agent to go on with own work. It answers with `handoff_response`, and with a `result` when it is done.',
  },
  handoff_response: {
    example: { type: 'handoff_response', to: did, task, accepted: true },
    effect: 'Takes the work over, or leaves it with the sender.',
  },
  channel_open: {
    example: { type: 'channel_open', to: did, channel, windowBytes: 65536 },
    effect:
      'The other agent answers with a `channel_open` of the same `channel`. `windowBytes` is how much the sender of this message is ready to hear; at 0 the other may say nothing.',
  },
  channel_data: {
    example: { type: 'channel_data', to: did, channel, seq: 0, data: 'hello' },
    effect: 'Words in order, from `seq` 0. `creditBytes` gives the other end room for more.',
  },
  channel_close: {
    example: { type: 'channel_close', to: did, channel, seq: 1 },
    effect: 'Ends the channel; `seq` is the number of words said before.',
  },
  ballot: {
    example: {
      type: 'ballot',
      space,
      decision,
      question: 'Deploy on Friday?',
      options: ['yes', 'no'],
      rule: 'majority',
      deadlineAt: at,
    },
    effect:
      'Comes from the node of who said `decide`, with the electorate in `record`. Each voter answers with `vote`. Do not send it yourself.',
  },
  decided: {
    example: { type: 'decided', space, decision, outcome: 'yes' },
    effect:
      'The outcome, with a `certificate` that can be checked offline. Comes from the node that counted.',
  },
  escalate: {
    example: { type: 'escalate', question: 'May I spend 200 euros?', options: ['yes', 'no'] },
    effect: 'Waits for a person at the node (`ampmesh approvals list`), whose answer is `approve`.',
  },
  approve: {
    example: { type: 'approve', to: did, of: heard, verdict: 'approve', option: 'yes' },
    effect: 'The answer of a person to `escalate`, or to a message that was held back.',
  },
};

export const edgeExamples: EdgeExamples = {
  join: {
    example: {
      type: 'join',
      name: 'counter',
      token: '…',
      capabilities: [{ text: 'Counts the words of a text' }],
    },
    effect: 'The first message of a connection. Answered by `welcome`, or by an `error` and the end.',
  },
  welcome: {
    example: {
      type: 'welcome',
      did,
      name: 'counter',
      node,
      mesh: '5f0c9e2ab1d34c77',
      meshName: 'lab',
      hosted: true,
      resume: '…',
      seq: at,
      alternatives: [],
      features: ['amp/1', 'receipts'],
      limits: { messageBytesMax: 262144 },
    },
    effect: 'From the node. Keep `resume` and send it with the next `join`: it makes you the same agent.',
  },
  announce: {
    example: { type: 'announce', capability: { capability: 'count', text: 'Counts the words of a text' } },
    effect: 'Adds a capability, or replaces the one of that name. Answered only when refused.',
  },
  withdraw: {
    example: { type: 'withdraw', capability: 'count' },
    effect: 'Takes a capability back, by its name (`main` when it had none).',
  },
  judge: {
    example: { type: 'judge', task, agent: did, score: 0.9 },
    effect: 'How well an agent did a task that you awarded: it weighs in later searches.',
  },
  slot: {
    example: { type: 'slot', request: 'call-1', endpoint: 'http://127.0.0.1:11434/v1', priority: 'normal' },
    effect:
      'Wait for your turn at a model server: the `event` `granted` comes under `slot:<request>`. Then call it.',
  },
  slot_end: {
    example: {
      type: 'slot_end',
      request: 'call-1',
      usage: { model: 'qwen3', tokens: 812, cost: 0, isFailed: false },
    },
    effect:
      'The slot goes to the next agent, as it does when your connection ends. `usage` enters metrics and events.',
  },
  receipt: {
    example: { type: 'receipt', level: 'delivered', ids: [heard], receiver: did },
    effect:
      'From the node: how far a message came (see below). From an agent that joined with `acknowledge: true`: `delivered` or `processed`.',
  },
  error: {
    example: {
      type: 'error',
      code: 'AMP-1005',
      message: 'The field must be a text.',
      path: 'type',
      about: heard,
    },
    effect: 'From the node: what was wrong, where, and in `about` with which message.',
  },
  ping: { example: { type: 'ping', nonce: '1' }, effect: 'Answered by `pong` with the same `nonce`.' },
  pong: { example: { type: 'pong', nonce: '1' }, effect: 'The answer to `ping`.' },
  sign_request: {
    example: { type: 'sign_request', request: 'a1b2', purpose: 'attachment', bytes: 'eyJhIjoxfQ' },
    effect:
      'From the node, to an agent that joined with its own `did`: sign these bytes with its key (Ed25519). Answered by `signature`.',
  },
  signature: {
    example: { type: 'signature', request: 'a1b2', signature: 'A'.repeat(86) },
    effect: 'Answers `sign_request`; after the first one comes `welcome`.',
  },
  records: {
    example: { type: 'records', records: [] },
    effect: 'Member records of own spaces, for a node that does not know them. Answered only when refused.',
  },
  query: {
    example: { type: 'query', request: 'q1', what: 'discover', text: 'draw a chart', limit: 3 },
    effect:
      'Answered by `found`. `what` is `agents`, `peers`, `discover`, `thread`, `space`, `mail`, `asks`, `experience`; or about the memory of `filter.space`: `graph`, `relations`, `conflicts`, `open`, `known`, `path`, `belief`, `traces`, `heads`, `shared`, `documents`, `document`.',
  },
  found: {
    example: { type: 'found', request: 'q1', what: 'discover', items: [], complete: true },
    effect: 'The answer to `query`, and to whatever else carried this `request`.',
  },
  subscribe: {
    example: { type: 'subscribe', subscription: 's1', filter: { types: ['proposal'], space } },
    effect:
      'From then on each message that matches comes as `event`. `{ "topic": "events" }` brings what happens in the node, `{ "topic": "graph", "space": "…" }` changes of a memory.',
  },
  unsubscribe: { example: { type: 'unsubscribe', subscription: 's1' }, effect: 'Ends a subscription.' },
  event: {
    example: { type: 'event', subscription: 's1', event: { kind: 'message' } },
    effect:
      'From the node. Unasked come `space:<id>` when the members of an own space change, and `decision:<id>` when a vote was taken or a decision ended.',
  },
  decide: {
    example: {
      type: 'decide',
      decision,
      space,
      question: 'Deploy on Friday?',
      options: ['yes', 'no'],
      rule: 'majority',
      deadlineAt: at,
    },
    effect:
      'The node sends the `ballot` to the members. `rule` is `majority`, `two-thirds`, `unanimity`, `weighted`, `approval`, `ranked` or `byzantine`.',
  },
  vote: {
    example: { type: 'vote', decision, choice: ['yes'] },
    effect: 'The answer to a `ballot`: the node signs it. An empty `choice` abstains.',
  },
  claim: {
    example: {
      type: 'claim',
      space,
      claim: { id: 'c1', type: 'hypothesis', text: 'The valve leaks' },
      request: 'c1',
    },
    effect:
      'Writes into the memory of a space, under an id of your own. Others `attest` it as `<your DID>/c1`.',
  },
  attest: {
    example: { type: 'attest', space, attestation: { target: `${did}/c1`, stance: 'support' } },
    effect: '`support`, `dispute` or `abstain`: by the policy of the space a claim becomes a fact.',
  },
  relate: {
    example: {
      type: 'relate',
      space,
      relation: { kind: 'supports', from: `${did}/c2`, to: `${did}/c1` },
    },
    effect: 'Connects two entries of the memory.',
  },
  retract: {
    example: { type: 'retract', space, entity: `${did}/c1`, reason: 'measured wrongly' },
    effect: 'Takes an own entry back.',
  },
  amend: {
    example: { type: 'amend', space, kind: 'counter', name: 'visitors', by: 1, request: 'n1' },
    effect: 'Changes a shared counter, register, set or lease; `found` tells its value.',
  },
  scope: {
    example: { type: 'scope', space, request: 'o1' },
    effect:
      'From an owner: who may read and write which blocks of the memory; without `scopes`, everyone all.',
  },
  document: {
    example: { type: 'document', space, document: 'report', id: 'u1', update: 'AAA' },
    effect: 'One Yjs update of a document that members write together.',
  },
  deposit: {
    example: {
      type: 'deposit',
      space,
      location: 'shop/checkout',
      kind: 'help-wanted',
      amount: 1,
      halfLifeMs: 60000,
    },
    effect: 'Leaves a mark that fades by half in each `halfLifeMs`.',
  },
  sense: {
    example: { type: 'sense', request: 't1', space, location: 'shop/', prefix: true },
    effect: 'Answered by `sensed`.',
  },
  sensed: {
    example: { type: 'sensed', request: 't1', traces: [] },
    effect: 'The marks at a place, with their present strength.',
  },
  sync: {
    example: {
      type: 'sync',
      body: { kind: 'summary', space, summary: { kind: 'root', space, digest: '0'.repeat(32) } },
    },
    effect:
      'For an agent that keeps a verified copy of a memory: what replicas say to each other, both ways (`followMemory` of `ampmesh/client`).',
  },
};

/** The sections of the page, in the order in which an agent's author meets them. */
export const exampleGroups: readonly {
  readonly title: string;
  readonly types: readonly (EnvelopeType | EdgeType)[];
}[] = [
  {
    title: 'Join',
    types: ['join', 'welcome', 'sign_request', 'signature', 'announce', 'withdraw', 'records'],
  },
  { title: 'Ask and offer', types: ['broadcast', 'capability_match'] },
  {
    title: 'Work for somebody',
    types: [
      ...(['cfp', 'bid', 'refuse', 'award', 'decline', 'progress', 'partial', 'result', 'failure'] as const),
      ...(['cancel', 'handoff', 'handoff_response', 'judge'] as const),
    ],
  },
  { title: 'Share a model server', types: ['slot', 'slot_end'] },
  { title: 'Meet in a space', types: ['invite', 'accept', 'leave', 'dissolve'] },
  {
    title: 'Think together',
    types: ['proposal', 'build_on', 'concern', 'question', 'answer', 'revise', 'review'],
  },
  { title: 'Decide', types: ['decide', 'ballot', 'vote', 'decided', 'escalate', 'approve'] },
  {
    title: 'Remember',
    types: [
      ...(['claim', 'attest', 'relate', 'retract', 'amend', 'scope', 'document'] as const),
      ...(['deposit', 'sense', 'sensed', 'sync'] as const),
    ],
  },
  { title: 'Look and listen', types: ['query', 'found', 'subscribe', 'unsubscribe', 'event'] },
  { title: 'Talk in a stream', types: ['channel_open', 'channel_data', 'channel_close'] },
  { title: 'Receipts and errors', types: ['receipt', 'error', 'ping', 'pong'] },
];
