import { expect, test } from 'vitest';
import { RandomStream } from '../clock/random.ts';
import { describeGraph } from './edge-list.ts';
import { connectAgents, type TopologySettings } from './topology.ts';

const connect = (topology: TopologySettings, count: number, text: string | Buffer = '') =>
  connectAgents(topology, count, RandomStream.fromSeed(1), () => Buffer.from(text))!;
const read = (text: string | Buffer, count = 3) => connect({ kind: 'file', path: 'edges.txt' }, count, text);

test.each(['ring', 'random', 'small-world', 'scale-free'] as const)(
  '`degree` is the mean degree of a %s graph',
  (kind) => {
    for (const degree of [3, 8]) {
      expect(describeGraph(connect({ kind, degree, rewiredShare: 0.1 }, 2_000)).graph.meanDegree).toBeCloseTo(
        degree,
        1,
      );
    }
  },
);

test('rewiring keeps every edge of a small world', () => {
  const graph = connect({ kind: 'small-world', degree: 6, rewiredShare: 0.5 }, 30);
  expect(describeGraph(graph).graph.meanDegree).toBe(6);
});

test.each(['Id,Ego,Alter\n1,0,1\n2,1,2\n', 'Ego,Alter\nAnn,Bo\nBo,Cy\n'])(
  'header %# is refused, because its node columns would have to be guessed',
  (text) => expect(() => read(text, 5)).toThrow(/AMP-1903.*"source" and "target"/),
);

test('`neighbours` keeps its released meaning', () => {
  expect(describeGraph(connect({ kind: 'scale-free', neighbours: 8 }, 100)).graph.meanDegree).toBe(15.28);
  expect(describeGraph(connect({ kind: 'ring', neighbours: 3 }, 100)).graph.meanDegree).toBe(4);
});

test('an exported edge list reads back as the same graph', () => {
  const graph = connect({ kind: 'random', degree: 2 }, 50);
  expect(read(describeGraph(graph).edgeList, 50)).toEqual(graph);
});

test.each([
  "0 1 {'weight': 1, 'kind': 2}\n1 2 {}\n",
  '# SNAP\n1\t2\r\n2\t3\r\n3\t2\r\n',
  '\ufeffSource;Target;Weight\r\n"Ann Lee";Bo;1,5\r\nBo;Cy;2\r\n;;\r\n',
  'source,target\n"Lee, Ann","Lee, Bo"\n"Lee, Bo", "Cy ""C"""\n',
  'Ann,"Bo ""B"""\nBo "B",Cy\n',
  '"Ann Lee"   "Bo Li" \n% a "comment\n"Bo Li"\tCy\n',
  '"" "source" "target"\n"1" 0 1\n"2" 1 2\n',
  'Id\tSource\tTarget\n\t"Ann" \tBo\n""\t"Bo"\t"Cy"\n',
  'Lee, Ann\tKim, Bo\nKim, Bo\tOh, Cy\n',
  'Lee, Ann;Kim, Bo\nKim, Bo;Oh, Cy\n',
  '  0   1\n1 \t2\n',
  'Weight,Source,Target\n1,0,1\n1,1,2\n',
  'Id;Target;Source\n7;Bo;Ann\n8;Cy;Bo\n',
  Buffer.from('\ufeffa,b\n0,1\n1,2', 'utf16le'),
])('edge list %# is a path of three agents', (text) => {
  expect(read(text)).toEqual([[1], [0, 2], [1]]);
});

test('a bad edge list is refused with its line', () => {
  expect(() => read('0 1\n2\n')).toThrow(/AMP-1903.*edges.txt:2/);
  expect(() => read('0,1\n"1,2\n')).toThrow(/edges.txt:2 has an unclosed quote/);
  expect(() => read('# a\n0,1\n"1,2\n2",0\n')).toThrow(/edges.txt:3 has an unclosed quote/);
  expect(() => read('0,1\n"1,"2",5\n')).toThrow(/edges.txt:2 has an unclosed quote/);
  expect(() => read('0 1\n2 3\n')).toThrow(/4 nodes, but `peers` is 3/);
});
