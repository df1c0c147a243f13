import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { bundleLimits, packBundle, unpackBundle } from './archive.ts';
import { readEnvFile } from './env-file.ts';
import { installDependencies } from './install.ts';
import { findLock } from './locks/managers.ts';
import { mayHoldSecrets, type Omitted } from './omitted.ts';
import { readProject, refuseSecretsIn } from './read-project.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-bundle-'));
afterAll(() => rmSync(root, { recursive: true }));

function writeProject(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(root, 'project-'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: path.endsWith('.sh') ? 0o755 : 0o644 });
  }
  return folder;
}
const listSecrets = (omitted: readonly Omitted[]) => omitted.filter(mayHoldSecrets).map(({ path }) => path);
const refusal = (code: string, text: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(text) });

describe('a project', () => {
  test('keeps private folders and exclusions at home, also behind a link or an ignored agent file', async () => {
    const folder = writeProject({
      'hr.yaml': 'knowledge: { folder: ./reviews, with: [finance] }',
      'faq.yaml': 'knowledge: { folder: faq, exclude: [drafts/] }',
      '.deployignore': 'faq.yaml',
      'reviews/mara.md': 'private',
      'faq/drafts/list.md': 'draft',
      'faq/open.md': 'open',
    });
    symlinkSync('faq', join(folder, 'current'));

    const { files, omitted } = await readProject(folder);
    expect(files.map(({ path }) => path)).toEqual(['current/open.md', 'faq/open.md', 'hr.yaml']);
    expect(omitted.map(({ path, rule }) => `${path} ${rule}`)).toEqual([
      '.deployignore hidden',
      'current/drafts/list.md excluded',
      'faq.yaml ignored',
      'faq/drafts/list.md excluded',
      'reviews/mara.md private-folder',
    ]);
    await expect(readProject(folder, { entries: ['hr.yaml'] })).rejects.toThrow(
      refusal('AMP-1502', 'private folder reviews'),
    );
  });

  test('is refused for a short password, but not for a word or a setting', async () => {
    const project = await readProject(writeProject({ 'db.yml': 'postgres://app:Zq8vLm2p@eu-west-1/app' }));
    expect(() => refuseSecretsIn(project, { PASSWORD: 'postgres', REGION: 'eu-west-1' })).not.toThrow();
    expect(() => refuseSecretsIn(project, { DB_PASSWORD: 'Zq8vLm2p' })).toThrow('db.yml contains');
  });

  test('leaves out files that are named for secrets, and is refused if another file has an API key', async () => {
    const harmless = { 'secrets.ts': `sk-proj-${'X'.repeat(40)} task-${'aB3'.repeat(14)}` };
    const { files, omitted } = await readProject(writeProject({ ...harmless, 'conf/Secrets.json': '{}' }));
    expect([files.map(({ path }) => path), listSecrets(omitted)]).toEqual([
      ['secrets.ts'],
      ['conf/Secrets.json'],
    ]);
    const leaking = writeProject({ 'app.py': `KEY = "sk-proj-${'aB3'.repeat(14)}"` });
    await expect(readProject(leaking)).rejects.toThrow(refusal('AMP-1502', 'app.py contains an API key'));
  });

  test('leaves out its file of secrets, a node’s data, and what its repository ignores', async () => {
    const inside = [
      'agents.ts',
      'credentials.json',
      'kept.json',
      'secrets.txt',
      'logs/a.txt',
      'data/node.sqlite',
      'data/token',
    ];
    const repository = writeProject({
      ...Object.fromEntries(inside.map((path) => [`team/agents/${path}`, path])),
      '.git/config': '',
      '.gitignore': '*.json\nlogs/\n',
      'team/agents/.deployignore': '!kept.json',
    });
    const folder = join(repository, 'team/agents');
    const { files, omitted } = await readProject(folder, { secretsFile: join(folder, 'secrets.txt') });
    expect([files.map(({ path }) => path), listSecrets(omitted)]).toEqual([
      ['agents.ts', 'kept.json'],
      ['credentials.json', 'data/', 'secrets.txt'],
    ]);
  });

  test('arrives whole, without secrets, installed packages and ignored files, and packs to the same bundle again', async () => {
    const kept = ['agents.ts', 'bin/run.sh', 'data/keep.csv', 'empty', 'naïve name.md', 'vendor/lib.tgz'];
    const keys = ['.env', '.npmrc', 'certs/server.pem', 'prod.env'];
    const folder = writeProject({
      ...Object.fromEntries(
        [
          ...kept,
          ...keys,
          'data/big.csv',
          '.git/config',
          'node_modules/a/b.js',
          'ampmesh-out/1/answer.md',
          'env/pyvenv.cfg',
          'out.log',
        ].map((path) => [path, path]),
      ),
      empty: '',
      'certs/server.pem': '-----BEGIN RSA PRIVATE KEY-----\nAAAA',
      '.gitignore': '*.csv\n*.tgz\n',
      '.deployignore': '*.log',
      'data/.gitignore': '!keep.csv',
    });
    const { files, omitted } = await readProject(folder);
    expect([files.map(({ path }) => path), listSecrets(omitted)]).toEqual([kept, keys]);
    const packed = packBundle(files);
    const copy = join(root, 'copy');
    await unpackBundle(packed, hash('sha256', packed), copy);
    for (const path of kept) expect(readFileSync(join(copy, path))).toEqual(readFileSync(join(folder, path)));
    expect(statSync(join(copy, 'bin/run.sh')).mode & 0o100).toBe(0o100);
    expect(packBundle((await readProject(copy)).files)).toEqual(packed);
  });

  test.each(['../outside.txt', '.env', '.', 'nothing'])('with a link to %s is refused', async (target) => {
    writeFileSync(join(root, 'outside.txt'), 'private');
    const folder = writeProject({ '.env': 'A=1', 'sub/a': '' });
    symlinkSync(target, join(folder, 'link'));
    await expect(readProject(folder)).rejects.toThrow(refusal('AMP-1502', 'link is neither'));
  });

  test.each([
    [{ 'package.json': '{ "dependencies": { "zod": "4" } }' }, 'no package-lock.json'],
    [{ 'package.json': '{ "dependencies": { "a": "file:../a" } }', 'package-lock.json': '{}' }, '../a'],
    [{ 'requirements.txt': 'pydantic==2.0\n/opt/ampmesh/python[test]\n' }, '/opt/ampmesh/python,'],
    [{ 'requirements.txt': './vendor/gone.whl\n' }, 'gone.whl'],
    [{ 'pyproject.toml': '[project]\ndependencies = ["httpx"]' }, 'no uv.lock'],
    [{ 'pyproject.toml': '[tool.poetry.dependencies]\nhttpx = "*"' }, 'poetry.lock'],
  ])('that no host could install is refused: %o', async (files, reason) => {
    await expect(readProject(writeProject(files))).rejects.toThrow(refusal('AMP-1502', reason));
  });

  test('that is too large, or has the value of a secret, is refused', async () => {
    const folder = writeProject({
      'a.ts': 'const key = "sk-0123456789abcdef";',
      'requirements.txt': './vendor/a.whl',
      'vendor/a.whl': '',
    });
    const project = await readProject(folder);
    expect(() => refuseSecretsIn(project, { KEY: 'sk-0123456789abcdef' })).toThrow(
      refusal('AMP-1502', 'a.ts contains the value of KEY'),
    );
    truncateSync(join(folder, 'a.ts'), bundleLimits.bytesMax + 1);
    await expect(readProject(folder)).rejects.toThrow(refusal('AMP-1502', 'exceeds'));
  });
});

describe('what is deployed is what the developer ran', () => {
  test('git decides what is ignored, also in a submodule, and .deployignore overrides it', async () => {
    const kept = [
      '.claude/a.md',
      'data/b.csv',
      'dist/a.js',
      'lib/a.csv',
      'login.md',
      'new.ts',
      'vendor/a.csv',
    ];
    const left = ['.env', '.pgpass', 'dist/a.csv', 'lib/a.tmp', 'local.md', 'log.txt', 'notes.md'];
    const folder = writeProject({
      ...Object.fromEntries([...kept, ...left].map((path) => [path, path])),
      '.gitignore': 'log*\n*.csv\ndist/',
      '.deployignore': 'notes.md\n!dist/\n!data/b.csv\n!.claude/\n!.env\n!.p*',
      '.git/info/exclude': 'local.md',
      'lib/.gitignore': '*.tmp',
    });
    const git = (...words: string[]) => execFileSync('git', words, { cwd: folder, stdio: 'ignore' });
    git('init');
    git('init', 'lib');
    git('add', '--force', 'login.md', 'notes.md', '.env');
    mkdirSync(join(folder, 'absent'));
    for (const name of ['lib', 'absent']) {
      git('update-index', '--add', '--cacheinfo', `160000,${'1'.repeat(40)},${name}`);
    }

    const { files, omitted, warnings } = await readProject(folder);
    expect(files.map(({ path }) => path)).toEqual(kept);
    expect(omitted.map(({ path }) => path)).toEqual(expect.arrayContaining(left));
    expect(warnings).toEqual([expect.stringContaining('absent/ is empty')]);
  });

  test('each ambiguous value of an env file is named, and none is quoted', () => {
    const clear = ['export A=one', 'B = 50  # amount', 'C="x\\ny"', "D='tea#$x'", 'E="a\nF=b#c"', '# G=a#b'];
    const unclear = [
      'PASS=tea#Kettle9',
      'URL=db://$HOST',
      'CHANNEL=#alerts',
      'JSON="{\\"a\\": 1}"',
      'A=2',
      'Kettle9',
    ];
    const { values, warnings } = readEnvFile(
      join(writeProject({ env: [...clear, ...unclear].join('\r\n') }), 'env'),
    );

    expect(values).toMatchObject({ A: '2', B: '50', C: 'x\ny', D: 'tea#$x', E: 'a\nF=b#c' });
    expect(warnings.map((warning) => warning.split(' ')[0])).toEqual([
      'PASS',
      'URL',
      'CHANNEL',
      'JSON',
      'A',
      'Line',
    ]);
    expect(warnings.join()).not.toContain('Kettle9');
  });

  test('a member of a workspace takes the lock file and the members that it needs', async () => {
    const kept = {
      'app/agents.ts': '',
      'app/package.json': '{ "dependencies": { "lib": "*" } }',
      'lib/index.js': '',
      'lib/package.json': '{ "name": "lib" }',
      'library/package.json': '{ "name": "other" }',
      'pnpm-lock.yaml': 'importers: { app: {}, lib: {}, library: {} }',
    };
    const folder = writeProject({ ...kept, 'library/index.js': '', 'plans.md': '' });

    const { files, entries, omitted } = await readProject(join(folder, 'app'), { entries: ['agents.ts'] });
    expect(files.map(({ path }) => path)).toEqual([...Object.keys(kept), '.ampmesh-bundle.json']);
    expect(omitted.map(({ path }) => path)).toEqual(['library/index.js', 'plans.md']);
    expect(entries).toEqual(['app/agents.ts']);
  });

  test('a host names the manager that it lacks, unless there is nothing to install', async () => {
    vi.stubEnv('PATH', root);
    onTestFinished(() => void vi.unstubAllEnvs());
    function install(dependency: string): Promise<void> {
      const files = {
        'poetry.lock': '',
        'pyproject.toml': `[tool.poetry.dependencies]\n${dependency} = "*"`,
      };
      return installDependencies(writeProject(files), new AbortController().signal, () => undefined);
    }

    await install('python');
    await expect(install('httpx')).rejects.toThrow(refusal('AMP-2802', 'lacks poetry'));
  });

  test.each([
    ['a-b==1', 'requirements.txt'],
    ['c==1', 'poetry.lock'],
  ])('beside Poetry, the requirements %s lead to %s', (requirements, lock) => {
    const files: Record<string, string> = {
      'pyproject.toml': '[tool.poetry.dependencies]\npython = "*"\nA_b = "*"',
      'poetry.lock': '',
      'requirements.txt': requirements,
    };
    expect(findLock((path) => files[path], 'python')?.name).toBe(lock);
  });

  test('a plain setting may equal its default in the code', async () => {
    const value = 'some-long-model-name';
    const project = await readProject(writeProject({ 'a.ts': value }));
    expect(() => refuseSecretsIn(project, { MODEL: value })).not.toThrow();
    expect(() => refuseSecretsIn(project, { MODEL_KEY: value })).toThrow('a.ts contains');
  });

  test.each(['utf8', 'utf16le'] as const)(
    'requirements in %s lack only what they do not list',
    async (encoding) => {
      const folder = writeProject({ 'a.py': '', 'pyproject.toml': '[project]\ndependencies = ["httpx"]' });
      async function readWith(requirement: string) {
        writeFileSync(join(folder, 'requirements.txt'), `\uFEFF${requirement}==1.0\r\n`, encoding);
        return (await readProject(folder)).warnings;
      }

      expect(await readWith('httpx')).toEqual([]);
      expect(await readWith('numpy')).toEqual([expect.stringContaining('httpx')]);
    },
  );

  test('Python agents that would lose their names cause a warning', async () => {
    const readWith = async (files: Readonly<Record<string, string>>) =>
      (await readProject(writeProject(files), { entries: ['a.py'] })).warnings;

    expect(await readWith({ 'a.py': '', 'requirements.txt': 'httpx==1.0\nCryptography==44.0' })).toEqual([]);
    expect(await readWith({ 'a.py': '', 'requirements.txt': 'httpx==1.0' })).toEqual([
      expect.stringContaining('requirements.txt does not list cryptography'),
    ]);
  });

  test('a stale Python lock is named, but another spelling is not stale', async () => {
    const lock = `[[package]]
      name = "app"
      source = { virtual = "." }
      metadata = { requires-dist = [{ name = "a-b", specifier = ">=1.0b0,<2" }] }`;
    const readWith = (list: string) =>
      readProject(writeProject({ 'uv.lock': lock, 'pyproject.toml': `[project]\ndependencies = [${list}]` }));

    expect((await readWith('"A_b (<2.0, >= 1.0-beta)"')).warnings).toEqual([]);
    expect((await readWith('')).warnings).toEqual([expect.stringContaining('a-b')]);
    for (const list of ['"a-b>=1.0b0,<20"', '"a-b[x]>=1.0b0,<2"', '"c"']) {
      await expect(readWith(list)).rejects.toThrow(refusal('AMP-1502', 'uv.lock is stale'));
    }

    const pinned = writeProject({ 'requirements.txt': 'a==2\nb\nc>1', 'requirements.lock': 'a==1\nc==2' });
    expect((await readProject(pinned)).warnings).toEqual([expect.stringContaining('lacks a, b, or')]);
  });
});

describe('a bundle is refused before any file is written', () => {
  const file = (path: string) => ({ path, content: Buffer.from('x'), isExecutable: false });
  async function expectRefused(packed: Uint8Array, reason: string, sha256 = hash('sha256', packed)) {
    await expect(unpackBundle(packed, sha256, join(root, 'host/bundle'))).rejects.toEqual(
      refusal('AMP-2801', reason),
    );
    expect([existsSync(join(root, 'host')), globSync('x', { cwd: root })]).toEqual([false, []]);
  }

  test('if it was changed', () =>
    expectRefused(
      packBundle([file('b')]),
      'not the one that the deployer has signed',
      hash('sha256', packBundle([file('a')])),
    ));

  test.each(['../../x', 'a/../../../x', join(root, 'x'), '..\\x', 'C:x', 'a//x', '.. /x', 'a\0', ''])(
    'if it has the path %j',
    (path) => expectRefused(packBundle([file('fine'), file(path)]), 'it has the path'),
  );

  test('if it names a link, misstates a size, or inflates beyond the limit', async () => {
    await expectRefused(
      gzipSync('[{"path":"a","bytes":0,"isExecutable":false,"link":".."}]\n'),
      'list of files',
    );
    await expectRefused(gzipSync('[{"path":"a","bytes":9,"isExecutable":false}]\nx'), 'sizes');
    await expectRefused(Buffer.concat(Array(137).fill(gzipSync(Buffer.alloc(2 ** 20)))), 'too large');
  });
});
