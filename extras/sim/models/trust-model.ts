/**
 * A file-sharing network under a reputation attack, as in the EigenTrust paper. Peers choose download sources by
 * `computeTrust`, starting from a few trusted peers, while malicious peers rate only each other highly.
 * @see Kamvar, Schlosser and Garcia-Molina 2003, section 7; Chirita et al. 2004, threat model C
 */
import { computeTrust, type TrustEdge } from '../../../discovery/reputation/index.ts';
import { RunDigest } from '../../../sim/clock/digest.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { integer, required, share } from '../../../sim/scenario/shape.ts';

type TrustScenario = {
  readonly good: number;
  readonly trusted: number;
  readonly bad: number;
  readonly lieShare: number;
  /** The share of files that malicious peers hold, starting with the most popular. */
  readonly baitShare: number;
  readonly usesTrust: boolean;
  readonly returnShare: number;
};

const settings = {
  categories: 20,
  filesPerCategory: 100,
  /** Kamvar et al.: good peers fail in 5 %; one download in ten goes to a peer without trust. */
  goodFailure: 0.05,
  newcomerShare: 0.1,
  rounds: 20,
  roundsLeftOut: 10,
  queriesPerRound: 50,
} as const;

export const trustModel: ScenarioModel = {
  name: 'trust',
  about:
    'file sharing in which peers choose download sources by reputation, while malicious peers rate each other highly',
  keys: {
    good: { ...required(integer(2, 500)), note: 'the number of honest peers' },
    trusted: {
      ...required(integer(1, 500)),
      note: 'the number of honest peers that everybody trusts from the start',
    },
    bad: required(integer(0, 500)),
    lieShare: { ...required(share), note: 'the share of a malicious peer’s uploads that are bad' },
    baitShare: {
      ...required(share),
      note: 'the share of all files that malicious peers offer, starting with the most popular files',
    },
    usesTrust: required({ type: 'boolean' }),
    returnShare: {
      ...required(share),
      note: 'the share of trust that each EigenTrust iteration returns to the initially trusted peers',
    },
  },
  metrics: {
    spoiled: 'share of honest peers’ downloads that were bad, in the second half of the run, 0 to 1',
    fromBad: 'share of honest peers’ downloads that came from malicious peers (second half), 0 to 1',
  },
  check(values, fail) {
    if (Number(values.trusted) > Number(values.good)) {
      fail(
        'trusted',
        '`trusted` is larger than `good`, the number of honest peers',
        'Lower `trusted` or raise `good`.',
      );
    }
  },
  run: (values: TrustScenario, seed) => runNetwork(values, seed),
};

function runNetwork(scenario: TrustScenario, seed: number): RunResult {
  const random = RandomStream.fromSeed(seed).split('trust');
  const { good, lieShare, usesTrust, returnShare } = scenario;
  const peers = good + scenario.bad;
  const isBad = (peer: number) => peer >= good;
  const trusted = Array.from({ length: scenario.trusted }, (_, peer) => String(peer));
  const library = new Library(scenario, random.split('library'));
  const digest = new RunDigest();
  /** Good minus bad downloads, for each pair of downloader and source. */
  const outcomes = new Float64Array(peers * peers);
  let trust: ReadonlyMap<string, number> = new Map();
  let downloads = 0;
  let spoiled = 0;
  let fromBad = 0;
  for (let round = 0; round < settings.rounds; round++) {
    for (let query = 0; query < settings.queriesPerRound * good; query++) {
      const asker = query % good;
      const holders = library.holdersOf(asker, random);
      if (holders.length === 0) continue;
      const source = usesTrust ? drawSource(holders, trust, random) : holders[random.below(holders.length)]!;
      const isSpoiled = random.unit() < (isBad(source) ? lieShare : settings.goodFailure);
      outcomes[asker * peers + source]! += isSpoiled ? -1 : 1;
      if (round < settings.roundsLeftOut) continue;
      downloads++;
      if (isSpoiled) spoiled++;
      if (isBad(source)) fromBad++;
      digest.add(downloads, asker, source);
    }
    const edges = listEdges(outcomes, good, peers);
    trust = computeTrust(edges, trusted, { returnShare, stepsMax: 50, changeMin: 1e-6 });
  }
  const per = (count: number) => (downloads === 0 ? 0 : count / downloads);
  return {
    metrics: { spoiled: per(spoiled), fromBad: per(fromBad) },
    digest: digest.toString(),
    eventCount: downloads,
  };
}

/** Bad peers give their whole trust to each other, as a collective. */
function listEdges(outcomes: Float64Array, good: number, peers: number): TrustEdge[] {
  const isBad = (peer: number) => peer >= good;
  const edges: TrustEdge[] = [];
  for (let from = 0; from < peers; from++) {
    for (let to = 0; to < peers; to++) {
      if (from === to) continue;
      const weight = isBad(from) ? Number(isBad(to)) : outcomes[from * peers + to]!;
      if (weight > 0) edges.push({ from: String(from), to: String(to), weight });
    }
  }
  return edges;
}

/**
 * Picks a source with probability proportional to its trust. One time in ten, or if none is trusted, it picks an
 * untrusted one.
 */
function drawSource(
  holders: readonly number[],
  trust: ReadonlyMap<string, number>,
  random: RandomStream,
): number {
  const trustOf = (peer: number) => trust.get(String(peer)) ?? 0;
  const strangers = holders.filter((peer) => trustOf(peer) === 0);
  const sum = holders.reduce((total, peer) => total + trustOf(peer), 0);
  if (sum === 0 || (strangers.length > 0 && random.unit() < settings.newcomerShare)) {
    return strangers[random.below(strangers.length)]!;
  }
  let left = random.unit() * sum;
  for (const peer of holders) {
    left -= trustOf(peer);
    if (left < 0) return peer;
  }
  return holders.at(-1)!;
}

/**
 * Assigns files to peers. Honest peers hold popular files of a few categories, and malicious peers the most popular
 * files.
 */
class Library {
  readonly #likes: number[][] = [];
  /** By category and file: the peers that hold it. */
  readonly #holders = new Map<number, number[]>();

  constructor({ good, bad, baitShare }: TrustScenario, random: RandomStream) {
    for (let peer = 0; peer < good + bad; peer++) {
      const categories = Array.from({ length: settings.categories }, (_, category) => category);
      const likes = random.shuffle(categories).slice(0, 4 + random.below(5));
      this.#likes.push(likes);
      const count = peer >= good ? 0 : 20 + random.below(180);
      for (let i = 0; i < count; i++) this.#hold(peer, likes[drawZipf(likes.length, random)]!, random);
    }
    // Files within a category are numbered by popularity.
    for (const [file, held] of this.#holders) {
      if (file % settings.filesPerCategory >= baitShare * settings.filesPerCategory) continue;
      for (let peer = good; peer < good + bad; peer++) held.push(peer);
    }
  }

  #hold(peer: number, category: number, random: RandomStream): void {
    const file = category * settings.filesPerCategory + drawZipf(settings.filesPerCategory, random);
    const held = this.#holders.get(file) ?? [];
    if (!held.includes(peer)) held.push(peer);
    this.#holders.set(file, held);
  }

  /** Draws a file that this peer wants, and returns the peers that hold it. */
  holdersOf(asker: number, random: RandomStream): number[] {
    const likes = this.#likes[asker]!;
    const category = likes[drawZipf(likes.length, random)]!;
    const file = category * settings.filesPerCategory + drawZipf(settings.filesPerCategory, random);
    return (this.#holders.get(file) ?? []).filter((peer) => peer !== asker);
  }
}

const harmonics = new Map<number, readonly number[]>();

/** Rank r with probability proportional to 1 / (r + 1). */
function drawZipf(count: number, random: RandomStream): number {
  let sums = harmonics.get(count);
  if (sums === undefined) {
    let sum = 0;
    sums = Array.from({ length: count }, (_, i) => (sum += 1 / (i + 1)));
    harmonics.set(count, sums);
  }
  const drawn = random.unit() * sums[count - 1]!;
  return sums.findIndex((sum) => drawn < sum);
}
