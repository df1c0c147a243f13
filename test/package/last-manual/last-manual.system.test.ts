/** A program that follows the manual of the last release keeps working. `breaks.ts` lists the exceptions. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { testMesh } from 'ampmesh/testing';
import { afterAll, expect, test } from 'vitest';
import { type Route, routes } from '../../../node/permissions/index.ts';
import { listGuidePrograms } from '../../client/agents/guide-programs.ts';
import { expectTypeScriptOutput, runPytest } from '../../client/agents/play-programs.ts';
import { expectResultsOfWays } from '../../client/agents/play-ways.ts';
import { fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { isGate } from '../../tiers.ts';
import { checkPython } from '../manual-types/check-python.ts';
import { checkTypeScript } from '../manual-types/check-typescript.ts';
import { readFromRelease, unpackManual } from '../unpack-release.ts';
import { deliberateBreaks, type Kind, lastRelease } from './breaks.ts';
import { compareReference, createParser, findRefusal, listCommands, listMentions } from './commands.ts';
import { listCodeWords, listExports, readPages, writeNamedFiles } from './manual.ts';
import { listMembers, listSettings } from './names.ts';

// Inside the project, the programs' imports of `ampmesh` reach this release.
mkdirSync(fromRoot('.scratch'), { recursive: true });
const folder = mkdtempSync(fromRoot('.scratch/manual-'));
afterAll(() => rmSync(folder, { recursive: true }));
unpackManual(lastRelease, folder);

const pages = readPages(folder);
const readPage = (file: string) => readFileSync(join(folder, file), 'utf8');
const namedFiles = writeNamedFiles(pages, join(folder, 'pages'));
const { mesh } = useIntegrationMesh();

/** What has become of each item of the manual: the reason why it is broken, or `undefined`. */
type Findings = Record<string, string | undefined>;

/** `countMin` is near the manual's number of such items, so that a pattern which misses them fails the test. */
function expectOnlyListedBreaks(kind: Kind, findings: Findings, countMin: number): void {
  const broken = Object.entries(findings).filter(([, reason]) => reason !== undefined);
  const listed = deliberateBreaks[kind];

  expect({
    unlisted: Object.fromEntries(broken.filter(([name]) => !Object.hasOwn(listed, name))),
    listedButNotBroken: Object.keys(listed).filter((name) => findings[name] === undefined),
  }).toEqual({ unlisted: {}, listedButNotBroken: [] });
  expect(Object.keys(findings).length).toBeGreaterThanOrEqual(countMin);
}

function findFailure(running: Promise<unknown>): Promise<string | undefined> {
  return running.then(
    () => undefined,
    (error: Error & { actual?: unknown }) => `${error.message} ${JSON.stringify(error.actual) ?? ''}`,
  );
}

/** Runs the files in one process, which loads ampmesh only once. The findings have the names of the tests. */
async function runNodeTests(paths: readonly string[]): Promise<Findings> {
  const words = ['--test', '--test-isolation=none', '--test-reporter=tap', ...paths];
  const { stdout } = await promisify(execFile)(process.execPath, words).catch(
    (error: { stdout: string }) => error,
  );

  const results = [...stdout.matchAll(/^(not )?ok \d+ - (.*)((?:\n .*)*)/gm)];
  expect(results.length, stdout).toBeGreaterThanOrEqual(paths.length);
  return Object.fromEntries(results.map(([, not, name, details]) => [name, not && details]));
}

async function playTutorial(): Promise<void> {
  const load = async (name: string) => (await import(join(folder, `pages/tutorial/${name}.ts`)))[name];
  const agents = [await load('drone'), await load('rover'), await load('grower')];
  const { tend } = await import(join(folder, 'pages/tutorial/grower.ts'));

  await testMesh(async ({ start }) => {
    const [, , grower] = await start(...agents);
    expect(readPage('docs/tutorial.md')).toContain(`text\n${JSON.stringify(await tend(grower, 'north'))}\n`);
  });
}

test('its TypeScript programs print what it shows, and its tests pass', async () => {
  const findings: Findings = {};
  const readme = {
    file: 'README.md',
    path: join(folder, 'examples/agents/survey.ts'),
    shown: ['water: yes'],
  };
  for (const program of [readme, ...listGuidePrograms('ts', folder)]) {
    findings[program.file] = await findFailure(expectTypeScriptOutput(program));
  }

  findings['docs/tutorial.md'] = await findFailure(playTutorial());
  findings['examples/ways.ts'] = await findFailure(
    import(join(folder, 'examples/ways.ts')).then((ways) => expectResultsOfWays(ways, 3)),
  );
  Object.assign(findings, await runNodeTests(namedFiles.filter((path) => path.endsWith('.test.ts'))));

  expectOnlyListedBreaks('typescript', findings, 23);
});

test('its Python programs print what it shows, and its tests pass', async () => {
  // Each program starts a simulator process. The gate leaves out most, because it runs their twins in TypeScript.
  const programs = listGuidePrograms('py', folder).filter(
    ({ file }) => !isGate || file.startsWith('examples/teams/') || file in deliberateBreaks.python,
  );
  const testFiles = namedFiles.filter((path) => /^test_.*\.py$/.test(basename(path)));
  const failures = await runPytest(programs, testFiles);

  const names = [...programs.map(({ file }) => file), ...testFiles.map((path) => basename(path))];
  expectOnlyListedBreaks(
    'python',
    Object.fromEntries(names.map((name) => [name, failures[name]])),
    isGate ? 10 : 23,
  );
});

test('its TypeScript blocks still have the right types', () => {
  const { blockCount, errors } = checkTypeScript(pages);
  const findings = Object.fromEntries(errors.map((error) => [error.split(' ')[0], error]));

  expectOnlyListedBreaks('types', findings, 0);
  expect(blockCount).toBeGreaterThan(80);
});

test('the values and types that it names are exported', () => {
  const words = listCodeWords(pages, folder);
  const { exports } = JSON.parse(readFromRelease(lastRelease, 'package.json')) as { exports: object };
  const entryPoints = Object.values(exports).filter((file) => file.endsWith('.ts'));

  const findings: Findings = {};
  for (const file of [...entryPoints, './python/ampmesh/__init__.py']) {
    const current = listExports(readFileSync(fromRoot(file), 'utf8'));
    for (const name of listExports(readFromRelease(lastRelease, file)).filter((exported) =>
      words.has(exported),
    )) {
      findings[`${name} of ${file.slice(2)}`] = current.includes(name) ? undefined : 'The export is gone.';
    }
  }
  expectOnlyListedBreaks('exports', findings, 190);
});

test('agents have the methods and handlers that it names, in both languages', async () => {
  const members = listMembers(pages);
  const findings: Findings = {};

  for (const [language, check] of [
    ['ts', checkTypeScript],
    ['python', checkPython],
  ] as const) {
    const names = members[language];
    const { errors } = await check([
      { file: 'names.md', text: [`\`\`\`${language}`, ...names, '```'].join('\n') },
    ]);
    expect(errors.filter((error) => !error.startsWith('names.md:'))).toEqual([]);

    for (const [at, name] of names.entries()) {
      findings[name] = errors.find((error) => error.startsWith(`names.md:${at + 2} `));
    }
  }
  expectOnlyListedBreaks('methods', findings, 90);
});

test('the settings, options and fields of its reference still exist', () => {
  const findings: Findings = {};

  // These pages are generated from the code, and `scripts/reference/reference.test.ts` keeps them current.
  for (const { file, text } of pages.filter(({ file }) => /\/(settings|options|\w+-file)\.md$/.test(file))) {
    const current = listSettings(readFileSync(fromRoot(file), 'utf8'));
    for (const name of listSettings(text)) {
      findings[`${name} in ${basename(file)}`] = current.includes(name) ? undefined : 'It is gone.';
    }
  }
  expectOnlyListedBreaks('settings', findings, 200);
});

test('the parser accepts the commands that it shows', async () => {
  const parser = await createParser();
  const findings: Findings = {};

  for (const line of listMentions(pages.filter(({ file }) => basename(file) !== 'cli.md'))) {
    const refusal = await findRefusal(parser, line);
    findings[line] = refusal?.code.startsWith('commander.unknown') ? refusal.message : undefined;
  }
  for (const line of listCommands(pages)) findings[line] = (await findRefusal(parser, line))?.message;

  expectOnlyListedBreaks('commands', findings, 600);
});

test('the parser has each command and flag of its reference', async () => {
  const entries = compareReference(await createParser(), readPage('docs/reference/cli.md'));
  const findings = Object.fromEntries(entries.map(({ name, problem }) => [name, problem]));
  expectOnlyListedBreaks('reference', findings, 1_500);
});

test('a node serves each route of its reference, with no further permission', async () => {
  const { httpUrl, token } = await mesh.start();

  async function isServed(route: string): Promise<boolean> {
    const [method, path] = route.split(' ') as [string, string];
    const url = httpUrl + path.replaceAll(/[:*]\w+/g, 'x');
    const response = await fetch(url, { method, headers: { authorization: `Bearer ${token}` } });
    if (response.status === 404) return !(await response.text()).includes('There is nothing at this address');

    await response.body?.cancel();
    return true;
  }
  expect(await isServed('GET /no-such-route')).toBe(false);

  const findings: Findings = {};
  const rows = readPage('docs/reference/http-api.md').matchAll(/^\| `(.+?)` \| `?([\w ]+?)`? \|/gm);
  for (const [, route = '', shown] of rows) {
    const right = routes[route as Route]?.right;
    const isAllowed = right === shown || right === 'everybody' || shown === 'operate';

    if (right === undefined || !(await isServed(route))) findings[route] = 'The route is gone.';
    else findings[route] = isAllowed ? undefined : `It needs the permission ${right}.`;
  }
  expectOnlyListedBreaks('routes', findings, 70);
});

test('the changelog announces each deliberate break', () => {
  const [, latest] = readFileSync(fromRoot('CHANGELOG.md'), 'utf8').split(/^## /m);
  const sections = latest!.split(/^### /m).filter((text) => /^(Before you upgrade|Changed)\n/.test(text));

  const phrases = Object.values(deliberateBreaks).flatMap((listed) => Object.values(listed));
  expect(phrases.filter((phrase) => !sections.some((text) => text.includes(phrase)))).toEqual([]);
});
