/** The random writes of a generated history. No choice depends on what a node answers, so every run makes the same. */
import type { BoundDocument } from '../../../client.ts';
import type { Visitor } from './aging-mesh.ts';

/** Returns a whole number below `count`. */
export type Draw = (count: number) => number;

interface MadeClaim {
  readonly writer: string;
  readonly subject?: string;
  readonly side: Step['side'];
  /** Its id is used again or it expires, so nobody retracts it. */
  readonly isFixed?: boolean;
  id: string;
  isEnded?: boolean;
}

export interface Step {
  readonly number: number;
  readonly atMs: number;
  readonly writer: string;
  readonly visitor: Visitor;
  /** During a partition: its start, and the writer's node. */
  readonly side: { readonly splitAtMs: number; readonly node: number } | undefined;
}

/** Their encoded size is far above their length in JSON, or close to a frame's limit. */
const largeValues = [
  'ポンプ点検'.repeat(900),
  '🌱'.repeat(3_000),
  Array.from({ length: 900 }, (_, at) => (at % 90) / 10 + 0.1),
  'x'.repeat(32_690),
];
const frequent = [
  'update',
  'update',
  'attest',
  'attest',
  'register',
  'counter',
  'trace',
  'document',
  'document',
];

export class Operations {
  /** Names for the claims' ids, which differ between runs. */
  readonly labels = new Map<string, string>();
  hasDocumentEdits = false;
  readonly #claims: MadeClaim[] = [];
  readonly #draw: Draw;
  readonly #documents: readonly BoundDocument[];
  readonly #hasLargeValues: boolean;

  constructor(draw: Draw, documents: readonly BoundDocument[], hasLargeValues: boolean) {
    this.#draw = draw;
    this.#documents = documents;
    this.#hasLargeValues = hasLargeValues;
  }

  async run(step: Step): Promise<void> {
    const all: Record<string, () => unknown> = { ...this.#onClaims(step), ...this.#onValues(step) };
    const kinds = [...Object.keys(all), ...frequent];
    await all[kinds[this.#draw(kinds.length)]!]!();
  }

  #onClaims({ number, atMs, writer, side, visitor: { memory, graph } }: Step) {
    const label = `s${number}`;
    const text = this.#hasLargeValues ? `${label} ${'Насос 点検 '.repeat(this.#draw(200))}` : label;
    const claim = { type: 'fact', text } as const;
    const value = this.#draw(3);
    const about = { subject: `thing${this.#draw(3)}`, predicate: 'state', value };
    const expiry = { expiresAt: atMs + 3_100 };

    const open = this.#claims.filter(({ isEnded }) => !isEnded);
    const own = this.#pickRecent(
      open.filter((madeClaim) => madeClaim.writer === writer && !madeClaim.isFixed),
    );
    const other = this.#pickRecent(open.filter((madeClaim) => madeClaim.writer !== writer));

    const note = async (written: Promise<string>, details?: Partial<MadeClaim>) => {
      const made = { writer, side, id: '', ...details };
      this.#claims.push(made);
      made.id = await written;
      if (!this.labels.has(made.id)) this.labels.set(made.id, label);
    };

    return {
      claim: () => note(memory.claim({ type: value ? 'fact' : 'question', text })),
      update() {
        for (const madeClaim of open) {
          if (madeClaim.writer === writer && madeClaim.subject === about.subject) end(madeClaim);
        }
        const isReport = number % 2 === 0;
        return note(
          isReport ? graph.set(about.subject, 'state', value, { text }) : graph.claim(text, about),
          about,
        );
      },
      rival: () => note(memory.claim({ ...claim, ...about }), about),
      rewrite: () =>
        note(memory.claim({ ...claim, id: `fixed${number % 2}`, ...(value === 0 && expiry) }), {
          isFixed: true,
        }),
      expiring: () => note(memory.claim({ ...claim, ...expiry }), { isFixed: true }),
      retract: () => own && memory.retract(end(own)),
      erase() {
        if (own === undefined || value > 0) return;
        const id = end(own);

        // A node refuses to erase a claim that it has never had, unless a retention may have deleted it there.
        const isUnseen = own.side?.splitAtMs === side?.splitAtMs && own.side?.node !== side?.node;
        // The reply waits for all nodes. The answers show whether the claim was erased.
        if (!isUnseen) void Promise.allSettled([memory.erase(id)]);
      },
      attest: () => other && memory.attest(other.id, value ? 'support' : 'dispute'),
      relate: () =>
        own && other && memory.relate(['answers', 'contradicts', 'about'][value]!, own.id, other.id),
    };
  }

  #onValues({ number, visitor: { memory } }: Step) {
    const name = String(this.#draw(6));
    const value = this.#draw(3);
    const side = this.#draw(2);
    const large = largeValues[this.#draw(largeValues.length)]!;
    const set = memory.set('0', side ? 'adds-win' : 'last-writer');
    const brief = { location: `brief/${number}`, amount: 0.01, halfLifeMs: 100 };
    const lasting = { location: `lasting/${side}`, amount: 1, halfLifeMs: 2e9 };

    return {
      register: () => memory.register(name).set(this.#hasLargeValues ? [number, large] : number),
      counter: () => memory.counter(String(side)).add(value + 1),
      set: () => (value ? set.add(name) : set.remove(name)),
      lease: () => memory.lease(name).claim(3_000_000),
      trace: () => memory.deposit({ kind: 'k', ...(value ? brief : lasting) }),
      document: () => {
        this.hasDocumentEdits = true;
        this.#documents[side]!.doc.getMap('m').set(`${side} ${name}`, number);
      },
    };
  }

  #pickRecent(claims: readonly MadeClaim[]): MadeClaim | undefined {
    const recent = claims.slice(-12);
    return recent[this.#draw(1_000_000) % recent.length];
  }
}

function end(claim: MadeClaim): string {
  claim.isEnded = true;
  return claim.id;
}
