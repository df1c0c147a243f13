/**
 * The secrets with which hosted agents reclaim their identity after a restart. In Node.js they are stored in
 * `$AMPMESH_HOME/agents`; in a browser, only if a store is given.
 */
import { toHex, utf8 } from '../../protocol/bytes.ts';
import { isAlive } from '../../protocol/machines/is-alive.ts';
import type { AgentStore } from './agent-store.ts';
import { findHomeFolder, findTokenFile } from './find-local-nodes.ts';
import { hashing } from './machine-shell.ts';

export interface ResumeSecrets {
  /** Returns the secret for the node at this address. */
  of(url: string): string | undefined;
  keep(url: string, secret: string): void;
  /** Releases the identity when the agent ends, so that another program can use it. */
  release(): void;
}

export interface ResumeSecretsInit {
  readonly name: string;
  /** A secret that the program supplied. If set, no stored secret is looked up. */
  readonly resume: string | undefined;
  readonly store: AgentStore | undefined;
}

/** Stores one agent's resume secrets, keyed by node and agent name. */
interface SecretStore {
  load(place: string): string | undefined;
  save(place: string, secret: string): void;
  release(): void;
}

const bucket = 'resume';

export function openResumeSecrets({ name, resume, store }: ResumeSecretsInit): ResumeSecrets {
  const held = new Map<string, string>();
  const usesFiles = store === undefined && resume === undefined;
  const files = usesFiles ? openFiles() : undefined;
  const shelf = store === undefined ? files : secretsIn(store);

  /** A node of this machine is also known by its data folder, because its port can change. */
  function listPlaces(url: string): readonly string[] {
    const file = findTokenFile(url);
    const own = file === undefined ? [] : [toHex(hashing.hash(utf8(file))).slice(0, 16)];
    return [...own, new URL(url).host].map((node) => `${node}-${name}`.replaceAll(/[^a-z0-9.-]/gi, '_'));
  }
  const load = (url: string) =>
    shelf &&
    listPlaces(url).reduce<string | undefined>((found, place) => found ?? shelf.load(place), undefined);
  return {
    of: (url) => held.get(url) ?? resume ?? load(url),
    keep(url, secret) {
      if (shelf !== undefined && held.get(url) !== secret) {
        for (const place of listPlaces(url)) shelf.save(place, secret);
      }
      held.set(url, secret);
    },
    release: () => shelf?.release(),
  };
}

function secretsIn(store: AgentStore): SecretStore {
  return {
    load: (place) => store.load(bucket, place),
    save: (place, secret) => store.save(bucket, place, secret),
    release: () => undefined,
  };
}

/** Stores secrets in owner-only files, each used by one program at a time. Returns `undefined` outside Node.js. */
function openFiles(): SecretStore | undefined {
  const host = typeof process === 'undefined' ? undefined : process;
  const fs = host?.getBuiltinModule?.('node:fs');
  if (host === undefined || fs === undefined) return undefined;
  const home = findHomeFolder();
  const fileOf = (place: string, ending: string) => `${home}/agents/${place}.${ending}`;
  const locks = new Set<string>();
  const read = (file: string) => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : undefined);

  function lock(place: string): boolean {
    const file = fileOf(place, 'pid');
    if (locks.has(file)) return true;
    const owner = Number(read(file));
    if (owner > 0 && isAlive(owner)) return false;
    fs!.writeFileSync(file, String(host!.pid), { mode: 0o600 });
    locks.add(file);
    return true;
  }

  return {
    load(place) {
      const secret = read(fileOf(place, 'resume'));
      return secret !== undefined && lock(place) ? secret : undefined;
    },
    save(place, secret) {
      try {
        fs.mkdirSync(`${home}/agents`, { recursive: true, mode: 0o700 });
        if (lock(place)) fs.writeFileSync(fileOf(place, 'resume'), `${secret}\n`, { mode: 0o600 });
      } catch (error) {
        host.emitWarning(
          `The agent's resume secret could not be saved, so it cannot reconnect under the same name: ${String(error)}`,
        );
      }
    },
    release() {
      for (const file of locks) fs.rmSync(file, { force: true });
      locks.clear();
    },
  };
}
