/** Shared history against git's own answers. All data is invented. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { describeToolResult, documentTools } from '../../../apps/documents/client/document-tools.ts';
import { findInclusions } from '../../../apps/sources/folder/find-inclusions.ts';
import { until } from '../../harness/nodes.ts';
import { writeFiles } from '../documents/owners.ts';
import { makeFolder, openLocalShare } from './local-share.ts';
import { startSourceMesh, time } from './source-mesh.ts';

const filler = Array.from({ length: 20 }, (_, at) => `setting ${at} is unchanged\n`).join('');
const recently = () => ({ kind: 'changes', since: Date.now() - 1_800_000 }) as const;

function openRepository(folder = makeFolder()) {
  const run = (words: string[], more = {}) =>
    execFileSync(
      'git',
      ['-c', 'user.name=Ann', '-c', 'user.email=a@example.com', '-c', 'core.quotePath=false', ...words],
      { cwd: folder, stdio: 'pipe', encoding: 'utf8', ...more },
    )
      .split('\n')
      .filter(Boolean);
  const git = (...words: string[]) => run(words);
  git('init', '-b', 'main');

  function commit(message: string, files: Record<string, string> = {}): string {
    writeFiles(folder, files);
    git('add', '-A');
    run(['commit', '--allow-empty', '-m', message], { env: { ...process.env, GIT_COMMITTER_DATE: time(0) } });
    return git('rev-parse', 'HEAD')[0]!.slice(0, 12);
  }
  return { folder, run, git, commit };
}

test('a generated history gives what git log and git blame give, also after a further commit', async () => {
  const { folder, run, git, commit } = openRepository();
  const line = fc
    .tuple(fc.constantFrom('', '-- ', '++ ', '@@ ', 'diff --git '), fc.nat(999))
    .map(([start, id]) => `${start}id-${id};\n`);
  const step = fc.tuple(
    fc.constantFrom('a.py', 'src/b.py', 'nö tes.md'),
    fc.array(line, { minLength: 1, maxLength: 3 }),
  );
  const input = (await fc.sample(fc.noBias(step), { seed: 1, numRuns: 2_100 })).map(
    ([file, lines], at) =>
      `commit refs/heads/main\ncommitter P${at % 7} <p@example.com> ${1e9 + at} +0000\ndata <<E\nStep ${at}\nE\nM 644 inline ${file}\ndata <<E\n${lines.join('')}E\n`,
  );
  run(['fast-import'], { input: input.join('') });
  git('reset', '--hard');
  const share = openLocalShare(folder, ['history']);

  for (const text of ['id-7;\n', 'id-8;\n']) {
    commit('Nothing');
    commit('More', { 'a.py': text });
    const commits = await share.query('SELECT hash, author, subject FROM commits ORDER BY hash');
    expect(commits).toEqual({ rows: git('log', '--format=%H|%an|%s').sort(), gaps: [] });
    const counts = await share.query(
      "SELECT count_if(sign = '+'), count_if(sign = '-'), file FROM diffs GROUP BY hash, file",
    );
    expect(counts.rows!.sort()).toEqual(
      git('log', '--numstat', '--format=')
        .map((line) => line.replaceAll('\t', '|'))
        .sort(),
    );
  }

  for (const id of ['id-7', 'id-8', /id-\d+/.exec(input[0]!)![0]]) {
    const hashes = git('log', `-G${id};`, '--format=%h', '--abbrev=12').sort();
    expect((await share.lookUp(id)).map(({ place }) => place!.split(' ')[1]).sort()).toEqual(hashes);
    expect(
      (await share.query(`SELECT DISTINCT hash[:12] FROM diffs WHERE text LIKE '%${id};' ORDER BY 1`)).rows,
    ).toEqual(hashes);
  }
  const [newest] = await share.lookUp('src/b.py');
  expect(newest).toMatchObject({
    count: git('rev-list', 'HEAD', 'src/b.py').length,
    place: expect.stringContaining(git('log', '-1', '--format=%h', 'src/b.py')[0]!),
  });
  git('tag', 'v1');
  git('tag', '-m', 'Release', 'v2');
  expect((await share.query('SELECT tags, parent_hashes FROM commits WHERE tags NOTNULL')).rows).toEqual(
    git('log', '-1', '--format=v1 v2|%P'),
  );
  const [frame] = await share.lookUp('/srv/app/src/b.py:1');
  expect(frame!.text).toContain(git('blame', '-l', 'src/b.py')[0]!.slice(0, 12));
  expect((await share.query('SELECT count(DISTINCT hash) FROM diffs', { until: 1e12 + 2_000 })).rows).toEqual(
    ['3'],
  );
});

test('a merge, a pull and a rollback count from their arrival, and a shallow clone says what it lacks', async () => {
  const { folder, git, commit } = openRepository();
  commit('Start', { 'a.conf': 'ord-1\n' });
  const clones = makeFolder();
  git('clone', '.', join(clones, 'full'));
  git('checkout', '-b', 'topic');
  commit('Lower the MTU', { 'b.conf': 'mtu 1400\n' });
  git('-C', join(clones, 'full'), 'pull', 'origin', 'topic');
  git('checkout', 'main');
  git('merge', '--no-ff', 'topic', '-m', 'Merge TICKET-7');
  git('clone', '--depth=1', `file://${folder}`, join(clones, 'shallow'));

  const share = openLocalShare(folder, ['history']);
  expect(JSON.stringify(await share.ask(recently()))).toContain('+ mtu 1400');
  expect(await share.lookUp('TICKET-7')).toHaveLength(1);
  git('reset', '--hard', 'HEAD^');
  expect(JSON.stringify(await share.ask(recently()))).toContain('git reset');

  expect(await openLocalShare(clones, []).lookUp('ord-1')).toEqual([]);
  const all = openLocalShare(clones, findInclusions(clones, []));
  const pulled = (await all.ask(recently())).records.filter(({ file }) => file === 'full/git history');
  expect(pulled).toMatchObject([{ text: expect.stringContaining('full/b.conf') }]);
  expect(await all.ask({ kind: 'lookup', identifiers: ['ord-1'] })).toMatchObject({
    records: [{ file: 'full/git history' }],
    coverage: { gaps: [{ severity: 'cut' }] },
  });
});

test('a rename is a rename, and neither name lets an excluded file out', async () => {
  const { folder, git, commit } = openRepository();
  const first = commit('Add', { 'old.md': `${filler}ord-1\n` });
  commit('ZQ', { 'pay.md': 'ZQ pay\n', 'hr/ZQ.md': `${filler.toUpperCase()}ZQ\n` });
  git('mv', 'old.md', 'ne"w.md');
  git('mv', 'pay.md', 'hr/pay.md');
  git('mv', 'hr/ZQ.md', 'form.md');
  commit('ZQ', { 'form.md': filler.toUpperCase(), 'ne"w.md': `${filler}ord-1\nord-2\n` });
  commit('ZQ', { '.nvmrc': 'ZQ' });
  const share = openLocalShare(folder, ['history', 'deleted'], { exclude: ['hr/'] });

  expect(await share.lookUp('ord-1')).toMatchObject([{ place: `commit ${first} by Ann` }]);
  expect(await share.lookUp('ord-2')).toHaveLength(1);
  expect((await share.query("SELECT file, text FROM diffs WHERE sign = 'R' ORDER BY 1")).rows).toEqual([
    'form.md|',
    'ne"w.md|renamed from old.md',
  ]);
  expect(await share.query('SELECT count(*) FROM commits')).toMatchObject({
    rows: ['3'],
    gaps: [{ text: expect.stringContaining('1 commit') }],
  });
  for (const table of ['commits', 'commit_files', 'diffs']) {
    expect(JSON.stringify(await share.query(`FROM ${table}`))).not.toMatch(/ZQ|pay/);
  }
});

test('a question leads from a stack trace to its line and commit, and from a name to its definition', async () => {
  const { share, ask, folderOf } = await startSourceMesh();
  const { commit } = openRepository(writeFiles(folderOf('code'), { 'shop/urls.py': 'route(find_rate)\n' }));
  commit('Start', { 'shop/views.py': '\n\ndef find_rate(order):\n    return 0\n' });
  const hash = commit('Use the weight', {
    'shop/views.py': '\n\ndef find_rate(order):\n    return 5 / order.weight\n',
  });
  await share('code', {}, { include: ['history'] });
  await share('logs', {
    'app.log': `${time(0)} ERROR req-7f3a91\n  File "/srv/shop/views.py", line 4, in view\nZeroDivisionError\n`,
  });

  expect((await ask('What happened to req-7f3a91?')).text).toContain(`last changed in commit ${hash}`);
  const [definition] = await openLocalShare(folderOf('code'), ['history']).lookUp('find_rate');
  expect(definition).toMatchObject({ file: 'shop/views.py', line: 3 });
});

test('read_document gives the exact, numbered and masked lines of code', async () => {
  const { share, asker } = await startSourceMesh();
  const steps = Array.from({ length: 80 }, (_, at) => `  total += isDue(${at}) ? rate : 0;`);
  const lines = ['', "const password = 'Kettle93x';", '', '', 'function sum() {', ...steps, '', '}'];
  await share('code', { 'sum.js': `${lines.join('\r\n')}\r\n` });
  const context = { agent: asker, passagesMax: 30 };
  await until(async () =>
    describeToolResult(await documentTools.list_documents.run({}, context)).includes('sum.js'),
  );
  const read = async (part: object) =>
    describeToolResult(await documentTools.read_document.run({ file: 'sum.js', ...part }, context)).match(
      /^\d+: .*/gm,
    );

  const expected = lines.map((text, at) => `${at + 1}: ${text.replace('Kettle93x', '[credential]')}`);
  expect(await read({})).toEqual(expected);
  expect(await read({ line: 70, lastLine: 70 })).toContain(expected[69]);
});

test('a lookup of a tag gives its commit, also if the tag was added after the last commit was read', async () => {
  const { folder, git, commit } = openRepository();
  const hashes = ['one', 'two'].map((text) => commit('Change', { 'a.py': text }));
  const share = openLocalShare(folder, ['history']);
  const find = async (tag: string) => (await share.lookUp(tag)).map(({ place }) => place!.split(' ')[1]);
  expect(await find('v2.14.0')).toEqual([]);

  git('tag', 'v2.13.4', hashes[0]!);
  git('tag', '-a', '-m', 'Release', 'v2.14.0');
  expect([...(await find('v2.13.4')), ...(await find('v2.14.0'))]).toEqual(hashes);
});
