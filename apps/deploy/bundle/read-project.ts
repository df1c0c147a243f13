/** Chooses the files of a project that belong in its bundle, and checks that a host can install them. */
import { appendFileSync, existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { isAbsolute, join, posix, relative, sep } from 'node:path';
import ignore from 'ignore';
import { AmpError } from '../../../protocol/errors.ts';
import {
  type IgnoreFile,
  isIgnored,
  isNodeData,
  readOuterIgnores,
} from '../../documents/host/list-folder.ts';
import { type BundleFile, bundleLimits, isSafePath } from './archive.ts';
import { requirementsFiles } from './install.ts';

export interface Project {
  readonly files: readonly BundleFile[];
  /** Files that were left out because their names or contents are those of keys. */
  readonly keyFiles: readonly string[];
  /** The paths under which a later bundle would contain the file of secrets. */
  readonly secretsPaths: readonly string[];
}

/** Hidden files hold credentials, such as `.env` and `.npmrc`, and `ampmesh-out` holds the user's answers. */
const neverBundled = /^(\.(?!python-version$).*|node_modules|__pycache__|ampmesh-out)$/;
const keyFileName = /^\.env(\.|$)|^\.(npmrc|netrc)$|\.env$|\.(key|p12|pfx)$|^id_(rsa|ecdsa|ed25519)$/;
const privateKey = /^-----BEGIN [A-Z ]*PRIVATE KEY-----\r?\n|"private_key": *"-----BEGIN/m;
const secretsName = /(^|\/)(secrets?|credentials)([._-]\w+)?\.(json|ya?ml|toml|ini)$|\.tfstate(\.backup)?$/i;
/** Keys of OpenAI, Anthropic, Hugging Face, GitHub and Stripe. Unlike placeholders, real keys mix kinds of characters. */
const apiKey =
  /(?<![\w-])(?:sk-|hf_|gh[op]_|github_pat_)(?=[\w-]{0,40}[a-z][A-Z])[\w-]{34}|\bsk_live_(?=\w{0,24}\d)\w{24}/;
/** A host cannot install without these, so `.gitignore` does not apply to them. */
const alwaysBundled = /^(vendor(\/|$)|package-lock\.json$|uv\.lock$|requirements\.(txt|lock)$)/;
/** A short value, such as a port or a word, occurs in code by chance. A short password seldom does. */
const isDistinctive = ([name, value]: readonly [string, string]) =>
  value.length >= 16 || (value.length >= 8 && /PASS|SECRET|TOKEN|KEY/i.test(name) && /\d/.test(value));

const wrong = (what: string, todo: string) => new AmpError('AMP-1502', what, {}, undefined, todo);
const leaveOut = 'Name it in .gitignore or .deployignore.';

/**
 * @param secretsFile is left out, whatever its name
 * @throws AmpError AMP-1502 if the project is too large, contains an API key, links outside itself, or cannot be installed elsewhere
 */
export function readProject(folder: string, secretsFile?: string): Project {
  const root = realpathSync(folder);
  // A pipe, such as /dev/stdin, has no real path.
  const secrets = secretsFile && statSync(secretsFile).isFile() ? realpathSync(secretsFile) : undefined;
  const [files, keyFiles]: [BundleFile[], string[]] = [[], []];
  const secretsPaths: string[] = [];
  let bytes = 0;

  function addFile(path: string): void {
    const real = existsSync(join(root, path)) ? realpathSync(join(root, path)) : root;
    const [info, inside] = [statSync(real), relative(root, real)];
    const isHidden = inside.split(sep).some((part) => neverBundled.test(part) || keyFileName.test(part));
    if (!info.isFile() || isHidden || isAbsolute(inside))
      throw wrong(`${path} is neither a file nor a link to a file of the bundle.`, leaveOut);
    if (!isSafePath(path)) throw wrong(`Not every system allows the name ${JSON.stringify(path)}.`, leaveOut);
    bytes += info.size;
    if (bytes > bundleLimits.bytesMax || files.length >= bundleLimits.filesMax)
      throw wrong(
        `With ${path}, the project exceeds ${bundleLimits.bytesMax / 2 ** 20} MiB or ${bundleLimits.filesMax} files.`,
        'Name data and build output in .gitignore or .deployignore.',
      );
    const content = readFileSync(real);
    if (real === secrets) secretsPaths.push(path);
    if (real === secrets || secretsName.test(path) || privateKey.test(content.toString('latin1', 0, 4_096)))
      keyFiles.push(path);
    else if (apiKey.test(content.toString('latin1')))
      throw wrong(
        `${path} contains an API key, and every member can read a bundle.`,
        `Pass the key with --env instead. Or: ${leaveOut}`,
      );
    else files.push({ path, content, isExecutable: (info.mode & 0o100) !== 0 });
  }

  function walk(base: string, outer: readonly IgnoreFile[]): void {
    const texts = ['.gitignore', '.deployignore'].map((name) => join(root, base, name)).filter(existsSync);
    const patterns = ignore().add(texts.map((file) => readFileSync(file, 'utf8')).join('\n'));
    const rules = [...outer, { folder: join(root, base), rules: patterns }];
    const entries = readdirSync(join(root, base), { withFileTypes: true });
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = `${base}${entry.name}${entry.isDirectory() ? '/' : ''}`;
      if (keyFileName.test(entry.name)) keyFiles.push(path);
      else if (
        neverBundled.test(entry.name) ||
        (isIgnored(join(root, path), entry.isDirectory(), rules) && !alwaysBundled.test(path))
      )
        continue;
      else if (!entry.isDirectory()) addFile(path);
      else if (isNodeData(new Set(readdirSync(join(root, path))))) keyFiles.push(path);
      else if (!existsSync(join(root, path, 'pyvenv.cfg'))) walk(path, rules);
    }
  }

  walk('', readOuterIgnores(root));
  checkLocks(files);
  return { files, keyFiles, secretsPaths };
}

/**
 * Names a file in the `.deployignore` beside it, which no other ignore file overrides, and returns the path of that list.
 * @throws if the list cannot be written, or does not apply to the file
 */
export function addToDeployIgnore(folder: string, path: string): string {
  if (alwaysBundled.test(path)) throw wrong('It is bundled even if ignored.', 'Move it.');
  const list = posix.join(posix.dirname(path), '.deployignore');
  const file = join(folder, list);
  const lacksNewline = existsSync(file) && /[^\n]$/.test(readFileSync(file, 'utf8'));
  appendFileSync(file, `${lacksNewline ? '\n' : ''}/${posix.basename(path).replaceAll(/[*[\]]/g, '\\$&')}\n`);
  return list;
}

/** Every node of the mesh can fetch a bundle. @throws AmpError AMP-1502 if a file has the value of a secret */
export function refuseSecretsIn({ files }: Project, secrets: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(secrets).filter(isDistinctive)) {
    const found = files.find(({ content }) =>
      Buffer.from(content.buffer, content.byteOffset, content.length).includes(value),
    );
    if (found !== undefined)
      throw wrong(
        `${found.path} contains the value of ${name}.`,
        `Read it from the environment instead. Or: ${leaveOut}`,
      );
  }
}

function checkLocks(files: readonly BundleFile[]): void {
  const read = (name: string) => files.find(({ path }) => path === name)?.content.toString();
  const requireInside = (lock: string, given: string) => {
    const path = posix.normalize(given).replace(/\/$/, '');
    if (path !== '.' && !files.some((one) => one.path === path || one.path.startsWith(`${path}/`)))
      throw wrong(
        `${lock} names ${given}, which is not in the bundle.`,
        'Copy it into vendor/, and install it from there.',
      );
  };
  const { dependencies = {} } = parseJson('package.json', read('package.json'));
  if (Object.keys(dependencies).length > 0 && read('package-lock.json') === undefined)
    throw wrong('The project has no package-lock.json.', 'Run "npm install" in it.');
  // A host supplies its own `ampmesh/client`.
  for (const [name, source] of Object.entries(dependencies))
    if (name !== 'ampmesh' && String(source).startsWith('file:'))
      requireInside('package.json', String(source).slice(5));
  if (read('uv.lock') !== undefined) return;
  const lock = requirementsFiles.find((name) => read(name) !== undefined);
  if (lock === undefined && /^dependencies *=/m.test(read('pyproject.toml') ?? ''))
    throw wrong(
      'The project has no uv.lock or requirements.txt.',
      'Run "uv lock", or "pip freeze > requirements.txt".',
    );
  for (const [, path] of lock
    ? read(lock)!.matchAll(/^(?:-e +|\S+ *@ *file:(?:\/\/)?)?((?:\.{0,2}|vendor)\/[^\s[;]*)/gm)
    : [])
    requireInside(lock!, path!);
}

function parseJson(name: string, text = '{}'): { readonly dependencies?: object } {
  try {
    return Object(JSON.parse(text));
  } catch (cause) {
    throw new AmpError('AMP-1502', `${name} is not valid JSON.`, {}, cause);
  }
}
