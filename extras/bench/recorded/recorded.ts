/**
 * Measures selection and votes on recorded replies of real LLMs, through real jobs on a real node. The rules were tuned
 * on the even-numbered questions with the pools `small` and `uneven`. This benchmark uses only the odd-numbered ones.
 */
import { describe, wilsonInterval } from '../../../analysis/intervals.ts';
import { meanOf } from '../../../analysis/statistics.ts';
import { type EvalCase, scoreReply } from '../../../apps/scores/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { atLeast, atMost, type BenchPart, type BenchReport, describeMachine, round } from '../report.ts';
import { inventRecording, type Recording, readRecording } from './read-recording.ts';
import { type RecordedMember, type RecordedMesh, runAll, startRecordedMesh } from './recorded-mesh.ts';

const llama8 = 'Meta-Llama-3_1-8B-Instruct';
const llama70 = 'Meta-Llama-3_1-70B-Instruct';
const flash = 'gemini-1.5-flash-002';
const pro = 'gemini-1.5-pro-002';
export const pools = {
  small: [
    llama8,
    'Phi-3-mini-4k-instruct',
    'mathstral-7B',
    'Mixtral-8x7B-Instruct-v0.1',
    'gemma-7b',
    'Qwen1.5-7B-Chat',
    'Mistral-7B-Instruct-v0.2',
  ],
  medium: [
    'Qwen1.5-110B',
    'jamba-1.5-large',
    'Meta-Llama-3-70B',
    'Qwen1.5-72B-Chat',
    llama8,
    'Yi-34B',
    'mathstral-7B',
  ],
  mixed: [pro, flash, llama70, llama8, 'Phi-3-mini-4k-instruct', 'mathstral-7B', 'gemma-7b'],
  uneven: [
    llama70,
    'Llama-2-13b-hf',
    'Llama-2-7b-hf',
    'Yi-6b-Chat',
    'Mistral-7B-Instruct-v0.1',
    'Mistral-7B-v0.1',
    'Qwen1.5-7B-Chat',
  ],
  prices: [pro, flash, llama70],
  subjects: ['mathstral-7B', 'Yi-34B'],
};
type Pool = keyof typeof pools;
export const proPrice = 15;
const sureMin = 0.8;
const sources = ['vote', 'known', 'rating', 'correction', 'check'] as const;
type Source = (typeof sources)[number];

interface Setting {
  readonly recording: Recording;
  /** Shuffled. */
  readonly cases: readonly EvalCase[];
  readonly knownCount: number;
  readonly questionCount: number;
  /** Each voted question is a job of its own, which takes five times as long as 40 in a job. */
  readonly isLarge: boolean;
}

interface Part {
  readonly pool: Pool;
  run(setting: Setting): Promise<BenchPart>;
}

const parts: Readonly<Record<string, Part>> = {
  small: voting('small', { gain: 4, calls: 4 }),
  medium: voting('medium', { gain: 4, calls: 4 }),
  mixed: voting('mixed', { gain: 0, calls: 7 }),
  uneven: voting('uneven', { gain: -1, calls: 1.5 }),
  prices: voting('prices', { gain: 0, calls: 3 }),
  subjects: { pool: 'subjects', run: measureSubjects },
  ratings: { pool: 'uneven', run: measureRatings },
  'all-sources': learningFrom(sources),
  'no-source': learningFrom([]),
  ...Object.fromEntries(
    sources.flatMap((source) => [
      [`only-${source}`, learningFrom([source])],
      [`without-${source}`, learningFrom(sources.filter((other) => other !== source))],
    ]),
  ),
};

export async function runRecordedBench(init: {
  readonly data?: string | undefined;
  readonly part?: string | undefined;
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}): Promise<BenchReport> {
  const { data } = init;
  const isTiny = init.size === 'tiny';
  const isLarge = init.size === 'large';
  if (data === undefined && !isTiny) {
    throw new AmpError(
      'AMP-1502',
      'Give the folder with the recorded replies: --data FOLDER. See docs/benchmarks.md.',
    );
  }
  const figures = {} as Record<string, number>;
  const goals = [] as BenchPart['goals'][number][];
  for (const name of init.part?.split(',') ?? (isTiny ? ['prices'] : Object.keys(parts))) {
    if (!Object.hasOwn(parts, name)) {
      throw new AmpError(
        'AMP-1502',
        `There is no part "${name}". There are ${Object.keys(parts).join(', ')}.`,
      );
    }
    const { pool, run } = parts[name]!;
    const recording =
      data === undefined ? inventRecording(pools[pool], 100) : readRecording(data, pools[pool]);
    const cases = shuffle(
      recording.cases.filter((_, at) => at % 2 === 1),
      1,
    );
    const [knownCount, questionCount] = isTiny ? [6, 6] : [300, 2_000];
    if (cases.length < knownCount + questionCount) {
      throw new AmpError('AMP-1502', `The benchmark needs ${2 * (knownCount + questionCount)} questions.`);
    }
    const part = await run({ recording, cases, knownCount, questionCount, isLarge });
    for (const [figure, value] of Object.entries(part.figures)) figures[`${name}.${figure}`] = round(value);
    goals.push(...part.goals.map((goal) => ({ ...goal, name: `${name}.${goal.name}` })));
    init.progress?.(
      `${name}: ${JSON.stringify(part.figures, (_, value) => (typeof value === 'number' ? round(value) : value))}`,
    );
  }
  return { bench: 'recorded', machine: describeMachine(), figures, goals };
}

/** `--vote auto` after a trial. */
function voting(pool: Pool, goal: { readonly gain: number; readonly calls: number }): Part {
  const priceOf = (model: string) => {
    if (pool !== 'prices') return 0;
    return model === pro ? proPrice : 1;
  };
  const members = pools[pool].map((model) => ({ name: model, model, price: priceOf(model) }));
  return {
    pool,
    run: (setting) =>
      withMesh(setting, members, async (mesh) => {
        const { known, questions } = split(setting);
        await mesh.learn(known);
        const before = { ...mesh.spent };
        const answers = await (setting.isLarge
          ? runAll(questions, (evalCase) => mesh.ask(evalCase, { vote: 'auto' }))
          : mesh.voteOnEach(questions));
        const calls = (mesh.spent.calls - before.calls) / questions.length;
        const costShare = (mesh.spent.cost - before.cost) / questions.length / proPrice;
        const sure = answers.filter(({ confidence }) => confidence >= sureMin);
        const sureRight = 100 * meanOf(sure.map(({ score }) => score));
        const compared = compare(setting, pool, answers);
        return {
          figures: {
            ...compared,
            calls,
            ...(costShare > 0 && { costShare }),
            sureCount: sure.length,
            ...(sure.length > 0 && { sureRight }),
          },
          goals: [
            atLeast('gain', compared.gain, goal.gain),
            costShare > 0 ? atMost('costShare', costShare, 0.6) : atMost('calls', calls, goal.calls),
            ...(sure.length > 0 ? [atLeast('sureRight', sureRight, 78)] : []),
          ],
        };
      }),
  };
}

/** Plain `ask` after a trial, with one agent that is better at mathematics and one that is better at the humanities. */
function measureSubjects(setting: Setting): Promise<BenchPart> {
  return withMesh(setting, membersOf('subjects'), async (mesh) => {
    const { known, questions } = split(setting);
    await mesh.learn(known);
    const figures = compare(setting, 'subjects', await runAll(questions, (evalCase) => mesh.ask(evalCase)));
    return { figures, goals: [atLeast('gain', figures.gain, 0)] };
  });
}

/** Plain `ask` with every answer rated. After 200 questions, the best agent's server silently loads a weak model. */
async function measureRatings(setting: Setting): Promise<BenchPart> {
  const learning = 200;
  const switching = 80;
  const last = 20;
  const runs: { lead: number; afterSwitch: number }[] = [];
  for (let seed = 1; runs.length < Math.ceil(setting.questionCount / learning); seed++) {
    const members = shuffle(pools.uneven, seed).map((model, at) => ({ name: `agent-${at}`, model }));
    const best = members.find(({ model }) => model === llama70)!;
    await withMesh(setting, members, async (mesh) => {
      const led: number[] = [];
      for (const evalCase of shuffle(setting.cases, seed).slice(0, learning + switching)) {
        if (led.length === learning) best.model = 'Llama-2-7b-hf';
        const answer = await mesh.ask(evalCase);
        await answer.rate();
        led.push(100 * Number(answer.lead === best.name));
      }
      runs.push({ lead: meanOf(led.slice(learning / 2, learning)), afterSwitch: meanOf(led.slice(-last)) });
    });
  }
  const leads = runs.map(({ lead }) => lead);
  const after = runs.map(({ afterSwitch }) => afterSwitch);
  const figures = {
    lead: meanOf(leads),
    'lead.margin': marginOf(leads),
    'lead.worst': Math.min(...leads),
    afterSwitch: meanOf(after),
    'afterSwitch.worst': Math.max(...after),
  };
  return {
    figures,
    goals: [atLeast('lead', figures.lead, 80), atMost('afterSwitch.worst', figures['afterSwitch.worst'], 49)],
  };
}

/** The node's choice of a lead after 20 jobs for each of these sources. Each mesh learns from different questions. */
function learningFrom(used: readonly Source[]): Part {
  // With one source, the result depends more on luck.
  const meshCount = used.length === 1 ? 20 : 5;
  const jobCount = 20;
  async function run(setting: Setting): Promise<BenchPart> {
    const { questions } = split(setting);
    const unused = setting.cases.slice(setting.knownCount + setting.questionCount);
    const shares: number[] = [];
    for (let seed = 0; seed < meshCount; seed++) {
      await withMesh(setting, membersOf('uneven'), async (mesh) => {
        for (const [at, one] of shuffle(unused, seed + 1)
          .slice(0, jobCount * sources.length)
          .entries()) {
          const source = sources[at % sources.length]!;
          if (used.includes(source)) await giveEvidence(mesh, source, one, at % 2 === 0);
        }
        const own = questions.filter((_, at) => at % meshCount === seed);
        shares.push(100 * meanOf(await runAll(own, mesh.scoreChoice)));
      });
    }
    return { figures: { right: meanOf(shares), 'right.margin': marginOf(shares) }, goals: [] };
  }
  return { pool: 'uneven', run };
}

/** Recorded replies cite nothing, so the check is the requester's own test, which passes any answer if `isMissed`. */
async function giveEvidence(mesh: RecordedMesh, source: Source, evalCase: EvalCase, isMissed: boolean) {
  if (source === 'known') return mesh.learn([evalCase]);
  if (source === 'vote') return mesh.ask(evalCase, { vote: 5 });
  const { score, rate } = await mesh.ask(evalCase);
  if (source === 'check') return rate(source, isMissed ? 1 : score);
  if (source === 'rating' || score === 0) return rate(source);
}

const membersOf = (pool: Pool): RecordedMember[] => pools[pool].map((model) => ({ name: model, model }));

async function withMesh<Result>(
  { recording }: Setting,
  members: readonly RecordedMember[],
  use: (mesh: RecordedMesh) => Promise<Result>,
): Promise<Result> {
  const mesh = await startRecordedMesh(recording, members);
  return use(mesh).finally(mesh.stop);
}

function split({ cases, knownCount, questionCount }: Setting) {
  return {
    known: cases.slice(0, knownCount),
    questions: cases.slice(knownCount, knownCount + questionCount),
  };
}

/** In per cent, against the member that is best on these same questions. Margins are those of 95 % intervals. */
function compare(setting: Setting, pool: Pool, answers: readonly { readonly score: number }[]) {
  const { recording } = setting;
  const { questions } = split(setting);
  const numbers = new Map(recording.cases.map((example, at) => [example, at]));
  const [best] = pools[pool]
    .map((model) =>
      questions.map((question) => scoreReply(question, recording.repliesOf(model)[numbers.get(question)!]!)),
    )
    .sort((a, b) => meanOf(b) - meanOf(a));
  const right = meanOf(answers.map(({ score }) => score));
  const { low, high } = wilsonInterval(right, answers.length);
  const gains = answers.map(({ score }, at) => 100 * (score - best![at]!));
  return {
    right: 100 * right,
    'right.margin': 50 * (high - low),
    bestMember: 100 * meanOf(best!),
    gain: meanOf(gains),
    'gain.margin': marginOf(gains),
  };
}

const marginOf = (values: readonly number[]) => describe(values).interval.high - meanOf(values);

export function shuffle<Item>(items: readonly Item[], seed: number): Item[] {
  const random = createRandom(seed);
  return items
    .map((item) => ({ item, lot: random() }))
    .sort((a, b) => a.lot - b.lot)
    .map(({ item }) => item);
}
