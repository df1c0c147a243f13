/** How the verdicts of a check combine with bids, ratings and load. Each case returns a percentage. */
import { AmpError, defineAgent, defineSkill, type RunningAgent } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import type { MeasuredCase } from './rated-cases.ts';

type Check = (result: string) => boolean;

const draft = defineSkill({ name: 'draft', description: 'Drafts a text', readOnly: true });
const isRight: Check = (result) => result === 'right';
const isShort: Check = (result) => result === 'short';

export class Studio {
  /** The worker of each run. */
  readonly runs: string[] = [];
  readonly #mesh: TestMesh;

  constructor(mesh: TestMesh) {
    this.#mesh = mesh;
  }

  /** @param reply a text, or the share of right results */
  async hire(name: string, reply: string | number, { confidence = 0.9, hasOnePlace = false } = {}) {
    const skill = draft.handle(async (_, self) => {
      this.runs.push(name);
      await self.sleep(hasOnePlace ? 500 + 1_000 * Math.random() : 100);
      if (typeof reply === 'string') return reply;
      return Math.random() < reply ? 'right' : 'wrong';
    });
    const places = hasOnePlace && { concurrency: 1 };
    await this.#mesh.startOn(0, defineAgent({ name, onBid: () => confidence, skills: [skill], ...places }));
  }

  /** Resolves with `undefined` if the part was not finished. */
  form(check?: Check, by: RunningAgent = this.#mesh.user) {
    const init = { goal: 'Draft a text', parts: { text: draft.with('') }, timeoutMs: 15_000 };
    return by.formCoalition({ ...init, ...(check && { check }) }).catch((error: unknown) => {
      if (!(error instanceof AmpError) || error.code !== 'AMP-1407') throw error;
      return undefined;
    });
  }

  async repeat(count: number, check?: Check, by?: RunningAgent) {
    const teams = [];
    while (teams.length < count) teams.push(await this.form(check, by));
    return teams;
  }

  /** In how many percent of 20 coalitions this worker has the first attempt. */
  async countFirst(name: string, check?: Check): Promise<number> {
    let count = 0;
    for (let round = 0; round < 20; round++) {
      const at = this.runs.length;
      await this.form(check);
      count += Number(this.runs[at] === name);
    }
    return 5 * count;
  }
}

const inStudio = (
  percentMin: number,
  play: (studio: Studio, mesh: TestMesh) => Promise<number>,
): MeasuredCase => ({
  nodes: 2,
  percentMin,
  play: (mesh) => play(new Studio(mesh), mesh),
});

const besideStrictCheck = (node: number) =>
  inStudio(100, async (studio, mesh) => {
    await studio.hire('thorough', 'long', { confidence: 0.95 });
    await studio.hire('terse', 'short', { confidence: 0.6 });
    const [other] = await mesh.startOn(node, defineAgent({ name: 'other' }));
    await studio.repeat(60, isShort, other);
    await mesh.sleep(5_000);
    return studio.countFirst('thorough');
  });

export const checkedCases: Readonly<Record<string, MeasuredCase>> = {
  "another requester's check on this node changes no award": besideStrictCheck(0),
  "another requester's check on another node changes no award": besideStrictCheck(1),

  "the own check prevails over another's ratings": inStudio(82, async (studio, mesh) => {
    await studio.hire('thorough', 'long');
    await studio.hire('terse', 'short');
    await studio.repeat(20, isShort);

    const [other] = await mesh.startOn(1, defineAgent({ name: 'other' }));
    for (let round = 0; round < 30; round++) {
      const team = await studio.form(undefined, other);
      await other.rate(team!, team!.results.text === 'long');
    }
    await mesh.sleep(5_000);
    return studio.countFirst('terse', isShort);
  }),

  'the only bidder, right in 60 %, tries again': inStudio(89, async (studio) => {
    await studio.hire('only', 0.6);
    return (await studio.repeat(100, isRight)).filter(Boolean).length;
  }),

  "a newcomer's higher bid wins under a check that passes everything": inStudio(97, async (studio) => {
    await studio.hire('novice', 0.3, { confidence: 0.5 });
    await studio.repeat(40, () => true);
    await studio.hire('expert', 0.9);
    return studio.countFirst('expert', () => true);
  }),

  'the best goes first after a check that has refused everything': inStudio(97, async (studio) => {
    for (const [name, share] of Object.entries({ poor: 0.3, fair: 0.55, good: 0.9 })) {
      await studio.hire(name, share);
    }
    await studio.repeat(60, isRight);
    await studio.repeat(30, () => false);
    return studio.countFirst('good', isRight);
  }),
};

/** Five bidders with one place each, at 90 % load. Describes the later half of 400 coalitions. */
export async function playLoad(mesh: TestMesh, isRated: boolean) {
  const studio = new Studio(mesh);
  for (const [at, share] of [0.9, 0.7, 0.6, 0.4, 0.3].entries()) {
    await studio.hire(`w${at}`, share, { hasOnePlace: true });
  }

  async function request() {
    const startedAt = Date.now();
    const team = await studio.form();
    const outcome = { ms: Date.now() - startedAt, isRight: team?.results.text === 'right' };
    if (isRated && team !== undefined) await mesh.user.rate(team, outcome.isRight);
    return outcome;
  }

  const requests = [];
  for (let at = 1; at <= 400; at++) {
    requests.push(request());
    // Exponential gaps, spread evenly by the golden ratio.
    await mesh.sleep(Math.ceil((-200 / 0.9) * Math.log(1 - ((at * 0.6180339887) % 1))));
  }
  const late = (await Promise.all(requests)).slice(200).sort((a, b) => a.ms - b.ms);
  return { medianMs: late[100]!.ms, percent: late.filter((result) => result.isRight).length / 2 };
}
