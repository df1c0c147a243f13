/**
 * Records hashes of the files and environment variables that a behaviour reads. A stored run stays valid only while
 * these inputs are unchanged.
 */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readAnswers } from '../../analysis/recording.ts';

/** Maps `file answers.json`, `env SIZE` or `answer <id> <file>` to a content hash, or to `none` if it was missing. */
export type Outside = Readonly<Record<string, string>>;

const none = 'none';

export class OutsideReader {
  readonly #noted = new Map<string, string>();

  /** The read functions of `node:fs` that a behaviour may call. */
  readonly files = {
    readFileSync: (
      path: fs.PathLike,
      options?: BufferEncoding | { readonly encoding?: BufferEncoding | null } | null,
    ) => {
      this.#note('file', nameOf(path));
      const encoding = typeof options === 'string' ? options : options?.encoding;
      const bytes = fs.readFileSync(path);
      return encoding === undefined || encoding === null ? bytes : bytes.toString(encoding);
    },
    existsSync: (path: fs.PathLike) => {
      this.#note('file', nameOf(path));
      return fs.existsSync(path);
    },
  };

  readonly env = new Proxy(process.env, {
    get: (env, name) => {
      if (typeof name !== 'string') return undefined;
      this.#note('env', name);
      return env[name];
    },
  });

  /** Records a file that another process has read. */
  noteFile(path: string): void {
    this.#note('file', nameOf(path));
  }

  noteVariable(name: string): void {
    this.#note('env', name);
  }

  /** Records the use of an LLM response, identified by its id and its recording file. */
  noteAnswer(id: string, path: string): void {
    this.#note('answer', `${id} ${nameOf(path)}`);
  }

  /** The recorded inputs, sorted by name. */
  noted(): Outside {
    return Object.fromEntries([...this.#noted].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  #note(kind: string, name: string): void {
    const key = `${kind} ${name}`;
    if (!this.#noted.has(key)) this.#noted.set(key, hashOf(key));
  }
}

/** Returns the first input that has changed, such as `file answers.json`. */
export function findChanged(outside: Outside = {}): string | undefined {
  return Object.keys(outside).find((key) => hashOf(key) !== outside[key]);
}

/** A relative path, so that moving the project folder does not change it. */
function nameOf(path: fs.PathLike): string {
  return relative('', resolve(path instanceof URL ? fileURLToPath(path) : String(path)));
}

function hashOf(key: string): string {
  const at = key.indexOf(' ');
  const name = key.slice(at + 1);
  const content = readOutside(key.slice(0, at), name);
  return content === undefined ? none : createHash('sha256').update(content).digest('hex').slice(0, 32);
}

function readOutside(kind: string, name: string): Buffer | string | undefined {
  if (kind === 'env') return process.env[name];
  if (kind === 'file') return readIfThere(name);
  const at = name.indexOf(' ');
  return readAnswers(name.slice(at + 1)).get(name.slice(0, at))?.text;
}

function readIfThere(path: string): Buffer | undefined {
  const found = fs.statSync(path, { throwIfNoEntry: false });
  return found?.isFile() ? fs.readFileSync(path) : undefined;
}
