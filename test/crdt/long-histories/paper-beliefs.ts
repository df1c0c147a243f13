/** Claims and beliefs, computed on paper: one list of all acknowledged writes, in their real order, without any replica. */

export interface PaperWrite {
  readonly agent: string;
  /** The node that acknowledged it. */
  readonly node: number;
  readonly order: number;
  readonly atMs: number;
}

export interface PaperClaim extends PaperWrite {
  readonly id: string;
  readonly subject: string;
  readonly value: number;
  /** The `order` up to which it ends other claims, and that if it is disputed. */
  readonly ends: { readonly until: number; readonly earlier: number } | undefined;
  readonly attestations: Map<string, PaperWrite & { readonly stance: 'support' | 'dispute' }>;
  isRetracted: boolean;
}

type Statement = PaperWrite & { readonly stance: 'support' | 'dispute'; readonly claim: PaperClaim };

/** The nodes' clocks may put a rival on either side of the minute. */
const newsMs = { least: 45_000, most: 75_000 };

/** The most writes that differ in both agent and node. */
function countIndependent([first, ...rest]: readonly PaperWrite[]): number {
  if (first === undefined) return 0;
  const apart = rest.filter(({ agent, node }) => agent !== first.agent && node !== first.node);
  return Math.max(1 + countIndependent(apart), countIndependent(rest));
}

export function countStance(claim: PaperClaim, wanted: 'support' | 'dispute'): number {
  const writes = [...claim.attestations.values()];
  return countIndependent(writes.filter(({ stance, node }) => stance === wanted && node !== claim.node));
}

function isDisputed(claim: PaperClaim): boolean {
  return countStance(claim, 'dispute') >= Math.max(1, countStance(claim, 'support'));
}

export class PaperBeliefs {
  readonly claims: PaperClaim[] = [];
  #order = 0;

  standing(subject: string): PaperClaim[] {
    return this.claims.filter((claim) => claim.subject === subject && !claim.isRetracted);
  }

  /** What a `set` or a `claim` would do now: keep the claim `same`, or write one with these `ends`. */
  plan(kind: 'set' | 'claim', agent: string, subject: string, value: number) {
    const own = this.standing(subject).find((claim) => claim.agent === agent);
    const equal = own?.value === value ? own : undefined;
    if (kind === 'claim') return { same: equal, ends: own?.ends };

    const earlier = this.#findEnd(subject);
    const rival = this.#counted(subject).findLast((claim) => claim.value !== value);
    const same = rival === undefined && (equal?.order ?? 0) > earlier ? equal : undefined;
    return { same, ends: { until: rival?.order ?? earlier, earlier } };
  }

  replace(claim: Pick<PaperClaim, 'id' | 'agent' | 'node' | 'subject' | 'value' | 'ends'>): void {
    for (const paperClaim of this.standing(claim.subject)) {
      if (paperClaim.agent === claim.agent) paperClaim.isRetracted = true;
    }
    this.claims.push({ ...claim, ...this.#stamp(), attestations: new Map(), isRetracted: false });
  }

  attest(claim: PaperClaim, agent: string, node: number, stance: 'support' | 'dispute'): void {
    claim.attestations.set(agent, { agent, node, stance, ...this.#stamp() });
  }

  /** A pattern for the values in their rank, such as `2 fact +3 -1,0 contested +1 -3`. */
  describe(subject: string): RegExp {
    const claims = this.#counted(subject);
    const statements = claims
      .flatMap((claim): Statement[] => [
        { ...claim, stance: 'support', claim },
        ...[...claim.attestations.values()].map((attestation) => ({ ...attestation, claim })),
      ])
      .sort((a, b) => a.order - b.order);
    const voices = [...Map.groupBy(statements, ({ agent }) => agent).values()].map((own) => ({
      held: listHeld(own),
      own,
    }));

    const values = [...new Set(claims.map(({ value }) => value))].map((value) => {
      const held = voices.flatMap((voice) => voice.held).filter(({ claim }) => claim.value === value);
      const isDoubt = ({ stance, claim }: Statement) => stance === 'dispute' && claim.value === value;
      const doubters = voices.filter((voice) => voice.held.length === 0 && voice.own.some(isDoubt)).length;
      const others = voices.filter((voice) => voice.held[0] && voice.held[0].claim.value !== value).length;
      const holders = new Set(held.map(({ agent }) => agent)).size;
      const newest = claims.findLast((claim) => claim.value === value)!;
      const atMs = Math.max(newest.atMs, ...held.map((statement) => statement.atMs));
      return { value, held, holders, newest, atMs, lead: holders - doubters, against: others + doubters };
    });
    values.sort((a, b) => b.lead - a.lead || b.newest.order - a.newest.order);

    const newsAtMs = Math.max(
      0,
      ...values.filter((value) => value.lead > 0 && !isDisputed(value.newest)).map((value) => value.atMs),
    );
    const described = values.map(({ value, held, holders, against, atMs }) => {
      const hasQuorum = (claim: PaperClaim) =>
        countIndependent(
          held.filter((statement) => statement.claim === claim && statement.node !== claim.node),
        ) >= 2;
      const settled = countIndependent(held) >= 3 || claims.some(hasQuorum) ? 'fact' : 'hypothesis';

      const isContested = holders <= against || newsAtMs - atMs > newsMs.most;
      const unsure = newsAtMs - atMs > newsMs.least ? `(${settled}|contested)` : settled;
      return `${value} ${isContested ? 'contested' : unsure} \\+${holders} -${against}`;
    });
    return new RegExp(`^${described.join()}$`);
  }

  #findEnd(subject: string): number {
    const ends = this.standing(subject).map((claim) =>
      isDisputed(claim) ? claim.ends?.earlier : claim.ends?.until,
    );
    return Math.max(0, ...ends.map((order) => order ?? 0));
  }

  #counted(subject: string): PaperClaim[] {
    const end = this.#findEnd(subject);
    return this.standing(subject).filter(({ order }) => order > end);
  }

  #stamp() {
    this.#order += 1;
    return { order: this.#order, atMs: Date.now() };
  }
}

/** An agent's last supports, back to one of another value or to a dispute of the same. A later dispute ends them all. */
function listHeld(own: readonly Statement[]): Statement[] {
  const value = own.findLast(({ stance }) => stance === 'support')?.claim.value;
  const isBreak = ({ stance, claim }: Statement) => (stance === 'support') !== (claim.value === value);
  return own.slice(own.findLastIndex(isBreak) + 1).filter(({ stance }) => stance === 'support');
}
