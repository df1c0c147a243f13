/** What a node or a local copy answers, in a form that two runs of one history can compare. */
import * as Y from 'yjs';
import type { MemoryCopy } from '../../../client.ts';
import { type CountedBelief, countVoices } from '../../../crdt/graph/index.ts';
import type { MemorySpace } from '../../../node/runtime/graph/memory-space.ts';

export type Answers = Record<string, string | undefined>;
type Labels = ReadonlyMap<string, string>;

interface JudgedClaim {
  readonly id: string;
  readonly body: { readonly text: string };
  readonly status: string;
  readonly support: number;
  readonly dispute: number;
}

function describeClaim({ id, body, status, support, dispute }: JudgedClaim, labels: Labels): Answers {
  const kind = status === 'retracted' ? 'retracted' : 'claim';
  return { [`${kind} ${labels.get(id) ?? body.text}`]: `${status} +${support} -${dispute} ${body.text}` };
}

export function describeBelief(belief: CountedBelief | undefined): string {
  const values = belief === undefined ? [] : [belief, ...belief.rivals];
  return values
    .map(({ value, status, agents, against }) => `${value} ${status} +${agents.length} -${against}`)
    .join();
}

export function readAnswers({ graph: { view }, classic, traces }: MemorySpace, labels: Labels): Answers {
  const answers: Answers = {};
  // Later than every node's clock.
  const nowMs = Date.now() + 5_000;

  for (const id of view.nodes.keys()) {
    Object.assign(answers, describeClaim(view.find(id)!, labels));
    for (const { body } of view.store.relations.at('from', id, {})) {
      answers[`relation ${labels.get(id)} ${body.kind} ${labels.get(body.to)}`] = 'stands';
    }
  }

  for (const subject of ['thing0', 'thing1', 'thing2']) {
    answers[`belief ${subject}`] = describeBelief(countVoices(view, subject, 'state'));
  }

  for (const name of '012345') {
    answers[`register ${name}`] = JSON.stringify(classic.register(name));
    answers[`counter ${name}`] = String(classic.counter(name));
    answers[`set ${name}`] = `${classic.observedSet(name)}|${classic.lastWriterSet(name)}`;
    const holder = classic.lease(name, nowMs)?.holder;
    answers[`lease ${name}`] = holder && labels.get(holder);
  }

  for (const { location, amount } of traces.sense('lasting/', nowMs, true)) {
    answers[`trace ${location}`] = amount.toFixed(1);
  }
  return answers;
}

export function readCopy(copy: MemoryCopy, labels: Labels): Answers {
  return Object.assign({}, ...copy.query({ limit: 1_000 }).map((claim) => describeClaim(claim, labels)));
}

/** The map `m` of the document `notes`. */
export function readDocument({ documents }: MemorySpace): Answers {
  const doc = new Y.Doc();
  for (let after: string | undefined = ''; after !== undefined;) {
    const { items, next } = documents.page('notes', after);
    for (const { update } of items) Y.applyUpdate(doc, Buffer.from(update, 'base64url'));
    after = next;
  }
  return doc.getMap('m').toJSON();
}
