/** `bench links`: real nodes on a slow line and at rest, against plain HTTP and another release. */
import { AmpError } from '../../../protocol/errors.ts';
import { listReleases, ownRelease, type Release } from '../lookup-mesh.ts';
import { atLeast, atMost, type BenchReport, describeMachine, round } from '../report.ts';
import { measureBusyLine, measureOneFile } from './files.ts';
import { measureLoopback } from './loopback.ts';
import { measureLosses, measureRealMesh, simulateMesh } from './small-mesh.ts';
import { measureSearches } from './thousand.ts';
import { withNodes } from './with-nodes.ts';

type Flags = Partial<Record<'size' | 'release' | 'part', string | undefined>> & {
  readonly progress?: ((line: string) => void) | undefined;
};
type Figures = Record<string, number>;
/** Returns the figures of each release that it can measure. */
type Part = (releases: readonly Release[]) => Promise<readonly Figures[]>;

const goals = [
  ['busy.callRoundTripsMax', atMost, 3],
  ['busy.filesShareOfLine', atLeast, 0.85],
  ['file.fileTimeOverHttp', atMost, 1.3],
  ['mesh5.idleBytesPerSecond', atMost, 2_000],
  ['mesh32.idleBytesPerSecond', atMost, 3_000],
  ['search400.searchMsMedian', atMost, 1_000],
  ['search400.partialSearchMsMedian', atMost, 3_500],
  ['thousand.foundAndCalledShare', atLeast, 0.95],
] as const;

export async function runLinksBench({ size, release, part, progress }: Flags): Promise<BenchReport> {
  const isTiny = size === 'tiny';
  const mesh = (nodeCount: number) =>
    inTurn(async (one) => {
      const real = await withNodes((...rest) => measureRealMesh(one, { nodeCount, progress }, ...rest));
      const simulated = one === ownRelease ? Object.entries(await simulateMesh({ nodeCount })) : [];
      return {
        ...real,
        ...Object.fromEntries(simulated.map(([name, value]) => [`simulated.${name}`, value])),
      };
    });
  const losses = (nodeCount: number) =>
    inTurn((one) => withNodes((...rest) => measureLosses(one, { nodeCount, progress }, ...rest)));
  const parts: Record<string, Part> = {
    busy: inTurn((one) => withNodes((...rest) => measureBusyLine(one, isTiny ? 100_000 : 7e6, ...rest))),
    file: inTurn((one) => withNodes((...rest) => measureOneFile(one, isTiny ? 100_000 : 20e6, ...rest))),
    loopback: (all) =>
      withNodes((...rest) => measureLoopback(all, { turnCount: isTiny ? 2 : 120, progress }, ...rest)),
    mesh5: mesh(5),
    mesh32: mesh(32),
    loss5: losses(5),
    loss32: losses(32),
    search400: async () => [measureSearches(isTiny ? 20 : 400, isTiny ? 5 : 100, 3)],
    thousand: async () => [measureSearches(isTiny ? 20 : 1_000, isTiny ? 5 : 200, 2)],
  };
  const names = part?.split(',') ?? (isTiny ? ['busy', 'thousand'] : ['busy', 'file']);
  const figures: Record<string, number> = {};
  for (const name of names) {
    if (!Object.hasOwn(parts, name))
      throw new AmpError('AMP-1502', `--part must be one of ${Object.keys(parts).join(', ')}.`);
    progress?.(name);
    for (const [at, measured] of (await parts[name]!(await listReleases(release))).entries())
      for (const [figure, value] of Object.entries(measured))
        figures[`${at === 0 ? '' : 'release.'}${name}.${figure}`] = round(value);
  }
  return {
    bench: 'links',
    machine: describeMachine(),
    figures,
    goals: goals.flatMap(([name, bound, value]) =>
      name in figures ? bound(name, figures[name]!, value) : [],
    ),
  };
}

function inTurn(measure: (release: Release) => Promise<Figures>): Part {
  return async (releases) => {
    const all: Figures[] = [];
    for (const release of releases) all.push(await measure(release));
    return all;
  };
}
