/** The random writes of agents that move, and what a single node would answer after all the acknowledged ones. */
import type { BoundDocument } from '../../../client.ts';
import { countVoices, type GraphView } from '../../../crdt/graph/index.ts';
import type { MemorySpace } from '../../../node/runtime/graph/memory-space.ts';
import type { Visitor } from './aging-mesh.ts';
import { describeBelief } from './answers.ts';
import type { Draw } from './operations.ts';
import { countStance, PaperBeliefs } from './paper-beliefs.ts';

export interface Mover {
  readonly name: string;
  readonly visitor: Visitor;
  /** Its present node, and that node's graph. */
  readonly node: number;
  readonly view: GraphView;
  readonly document?: BoundDocument | undefined;
}

/** A write without an answer may count or not. */
interface Sum {
  acknowledged: number;
  sent: number;
}

export const subjects = ['pump', 'valve'];
export const valueKinds = ['counter', 'trace', 'register', 'adds-win', 'last-writer', 'document'] as const;
const claimKinds = ['set', 'set', 'set', 'claim', 'attest', 'attest', 'attest', 'attest', 'retract'] as const;
type Kind = (typeof valueKinds)[number] | (typeof claimKinds)[number];
const kinds: readonly Kind[] = [...valueKinds, ...claimKinds];

export class AcknowledgedWrites {
  readonly beliefs = new PaperBeliefs();
  /** What was wrong while the history ran. */
  readonly problems: string[] = [];
  readonly typedKeys: string[] = [];
  readonly #draw: Draw;
  readonly #sums = { counter: { acknowledged: 0, sent: 0 }, trace: { acknowledged: 0, sent: 0 } };
  readonly #sets = { 'adds-win': new Set<string>(), 'last-writer': new Set<string>() };
  readonly #registers = new Map<string, number>();
  #count = 0;

  constructor(draw: Draw) {
    this.#draw = draw;
  }

  async write(mover: Mover, kind = kinds[this.#draw(kinds.length)]!): Promise<void> {
    const { name, visitor, document } = mover;
    const { memory } = visitor;
    const subject = subjects[this.#draw(subjects.length)]!;
    const number = ++this.#count;

    switch (kind) {
      case 'counter':
        return add(this.#sums.counter, memory.counter('orders').add(1));
      case 'trace':
        return add(
          this.#sums.trace,
          memory.deposit({ location: 'dock', kind: 'k', amount: 1, halfLifeMs: 2e9 }),
        );
      case 'register':
        await memory.register(name).set(number);
        return void this.#registers.set(name, number);
      case 'adds-win':
      case 'last-writer': {
        const element = `${name} ${this.#draw(6)}`;
        const isIn = this.#draw(3) > 0;
        await memory.set('todo', kind)[isIn ? 'add' : 'remove'](element);
        return void this.#sets[kind][isIn ? 'add' : 'delete'](element);
      }
      case 'document':
        document?.doc.getMap('m').set(`k${number}`, 1);
        await document?.settled();
        return void (document && this.typedKeys.push(`k${number}`));
      case 'attest':
        return this.#attest(mover, subject);
      case 'retract':
        return this.#retract(mover, subject);
      default:
        return this.#report(mover, kind, subject);
    }
  }

  async #report(mover: Mover, kind: 'set' | 'claim', subject: string): Promise<void> {
    const { name, node, view, visitor } = mover;
    const value = this.#draw(3);
    if (!this.#hasSeenOthers(mover, subject)) return;

    const { same, ends } = this.beliefs.plan(kind, name, subject, value);
    const mayWriteAgain = same !== undefined && !view.nodes.has(same.id);
    const text = `${subject} ${value}`;
    const id = await (kind === 'set'
      ? visitor.graph.set(subject, 'state', value, { text })
      : visitor.graph.claim(text, { subject, predicate: 'state', value }));

    if (id === same?.id) return;
    if (same !== undefined && !mayWriteAgain) this.problems.push(`${name} has written "${text}" again`);
    if (this.beliefs.claims.some((claim) => claim.id === id)) {
      this.problems.push(`${name} has not written "${text}"`);
    }
    this.beliefs.replace({ id, agent: name, node, subject, value, ends });
  }

  async #attest({ name, node, view, visitor }: Mover, subject: string): Promise<void> {
    const others = this.beliefs
      .standing(subject)
      .filter(({ id, agent }) => agent !== name && view.nodes.has(id));
    const claim = this.#draw(2) === 0 ? others.at(-1) : others[this.#draw(others.length)];
    const stance = this.#draw(4) === 0 ? 'dispute' : 'support';
    if (claim === undefined) return;

    await visitor.memory.attest(claim.id, stance);
    this.beliefs.attest(claim, name, node, stance);
  }

  async #retract({ name, view, visitor }: Mover, subject: string): Promise<void> {
    const own = this.beliefs.standing(subject).find(({ id, agent }) => agent === name && view.nodes.has(id));
    if (own === undefined) return;

    await visitor.graph.retract(own.id);
    own.isRetracted = true;
  }

  /**
   * A report ends only the rivals that its node has seen. So an agent reports only if its node has all claims of the other
   * agents, and all attestations. The node may lack the agent's own claims and retractions.
   */
  #hasSeenOthers({ name, view }: Mover, subject: string): boolean {
    return this.beliefs.claims
      .filter((claim) => claim.subject === subject)
      .every((claim) => {
        const found = view.find(claim.id);
        if (claim.isRetracted) return claim.agent === name || (found?.status ?? 'retracted') === 'retracted';
        if (found === undefined) return claim.agent === name && claim.attestations.size === 0;
        return (
          found.support === countStance(claim, 'support') && found.dispute === countStance(claim, 'dispute')
        );
      });
  }

  compareValues({ classic, traces }: MemorySpace): string[] {
    const trace = Math.round(traces.sense('dock', Date.now() + 5_000)[0]?.amount ?? 0);
    const sets = { 'adds-win': classic.observedSet('todo'), 'last-writer': classic.lastWriterSet('todo') };
    return [
      ...compareSum('counter', classic.counter('orders'), this.#sums.counter),
      ...compareSum('trace', trace, this.#sums.trace),
      ...(['adds-win', 'last-writer'] as const).flatMap((rule) =>
        compare(`set ${rule}`, sets[rule], [...this.#sets[rule]].sort()),
      ),
      ...[...this.#registers].flatMap(([name, value]) =>
        compare(`register ${name}`, classic.register(name), value),
      ),
    ];
  }

  /** @param found the claims that a node or a copy lists */
  compareClaims(
    found: readonly { id: string; status: string; support: number; dispute: number }[],
  ): string[] {
    const standing = found.filter(({ status }) => status !== 'retracted');
    const expected = subjects.flatMap((subject) => this.beliefs.standing(subject));
    return compare(
      'claims',
      standing.map(({ id, support, dispute }) => `${id.slice(-6)} +${support} -${dispute}`).sort(),
      expected
        .map(
          (claim) =>
            `${claim.id.slice(-6)} +${countStance(claim, 'support')} -${countStance(claim, 'dispute')}`,
        )
        .sort(),
    );
  }

  compareBeliefs(view: GraphView): string[] {
    return subjects.flatMap((subject) => {
      const found = describeBelief(countVoices(view, subject, 'state'));
      const expected = this.beliefs.describe(subject);
      return expected.test(found) ? [] : `belief ${subject}: ${found}, not ${expected.source}`;
    });
  }
}

async function add(sum: Sum, written: Promise<unknown>): Promise<void> {
  sum.sent += 1;
  await written;
  sum.acknowledged += 1;
}

function compareSum(name: string, found: number, { acknowledged, sent }: Sum): string[] {
  return found >= acknowledged && found <= sent ? [] : [`${name}: ${found}, not ${acknowledged} to ${sent}`];
}

export function compare(name: string, found: unknown, expected: unknown): string[] {
  return String(found) === String(expected) ? [] : [`${name}: ${found}, not ${expected}`];
}
