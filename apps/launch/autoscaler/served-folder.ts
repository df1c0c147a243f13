/**
 * Maintains one agent pool for each file in a folder, and follows changes on disk. The active version of each file is
 * remembered across restarts.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { writePrivateFile } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { folderOfAgents } from '../../host/agent-home.ts';
import { readSaved } from '../../llm/agent-file/read-agent-file.ts';
import { KindPool, type KindPoolInit } from './agent-pool.ts';
import { readScalingFile, type ScalingFile } from './scaling-file.ts';

export class ServedFolder {
  readonly #folder: string;
  readonly #init: Omit<KindPoolInit, 'onVersion'>;
  readonly #texts = new Map<string, string>();
  readonly #pools = new Map<string, KindPool>();
  /**
   * Files that were missing in the last scan. An editor may be replacing them, so they count as deleted only after a
   * second scan.
   */
  #missed: readonly string[] = [];

  /** @throws AmpError AMP-1501 for a file that is wrong. */
  constructor(folder: string, init: Omit<KindPoolInit, 'onVersion'>) {
    this.#folder = resolve(folder);
    this.#init = init;
    this.read();
  }

  get pools(): readonly KindPool[] {
    return [...this.#pools.values()];
  }

  /** Rescans the folder. @throws AmpError once for each invalid file; running agents are not affected. */
  read(): void {
    const paths = this.#list();
    for (const path of this.#missed.filter((missedPath) => !paths.includes(missedPath))) {
      this.#init.note(`${path} was removed: stopping its agents`);
      void this.#pools.get(path)?.stop();
      this.#pools.delete(path);
      this.#texts.delete(path);
    }
    this.#missed = [...this.#pools.keys()].filter((path) => !paths.includes(path));
    for (const path of paths) {
      const text = readSaved(path, 'The agent’s file');
      if (this.#texts.get(path) === text) continue;
      this.#texts.set(path, text);
      const file = readScalingFile(path, text);
      const twin = this.pools.find((pool) => pool.file.name === file.name && pool.file.path !== path);
      if (twin !== undefined) {
        throw new AmpError('AMP-1501', `${path} and ${twin.file.path} define agents with the same name.`);
      }
      const pool = this.#pools.get(path) ?? this.#open(file);
      if (pool.refused === file.version) {
        this.#init.note(`${path} was rolled back: the previous version runs until the file changes`);
      }
      pool.update(file);
    }
  }

  #list(): readonly string[] {
    try {
      return readdirSync(this.#folder)
        .filter((name) => /^[^.].*\.ya?ml$/i.test(name))
        .map((name) => join(this.#folder, name));
    } catch (cause) {
      throw new AmpError('AMP-1502', `${this.#folder} is not a folder that can be read.`, {}, cause);
    }
  }

  #open(file: ScalingFile): KindPool {
    const place = join(
      folderOfAgents(),
      '..',
      'supply-1',
      `${createHash('sha256').update(file.path).digest('hex')}.json`,
    );
    const saved: { text: string; refused?: string } = existsSync(place)
      ? JSON.parse(readFileSync(place, 'utf8'))
      : file;
    function onVersion(): void {
      writePrivateFile(place, JSON.stringify({ text: pool.file.text, refused: pool.refused }));
    }
    const note = (line: string) => this.#init.note(`${file.name}: ${line}`);
    // A file that was changed while nothing ran is used as it is.
    const first = saved.refused === file.version ? readScalingFile(file.path, saved.text) : file;
    const pool = new KindPool(first, { ...this.#init, note, onVersion });
    pool.refused = saved.refused;
    this.#pools.set(file.path, pool);
    return pool;
  }
}
