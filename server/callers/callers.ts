/**
 * The callers of a node's HTTP integrations. Each token and name gets an agent with its own key and records. That agent
 * joins with the caller's token, so an integration can never exceed the caller's permissions.
 */
import { join } from 'node:path';
import type { Response } from 'express';
import { type AgentStore, createAgentKey, fromStore, readAgentKey } from '../../client/connection/index.ts';
import { openSqliteStore } from '../../node/adapters/sqlite-store.ts';
import { hashToken } from '../../node/gateway/guards.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import type { Access } from '../../node/permissions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { IntegrationCaller } from './delegate.ts';

/** The state that an integration holds for one caller. */
interface Held {
  isBusy(): boolean;
  close(): void;
}

interface Visit {
  /** The integration and the token. */
  readonly owner: string;
  readonly held: Promise<Held>;
  /** Set once `held` has resolved. */
  opened?: Held;
  readonly idle: NodeJS.Timeout;
  callCount: number;
}

/** A caller is disconnected after this idle time. Its messages then wait in its mailbox. */
const idleMs = 600_000;
/** Most connected agent names per token and integration. Each holds a socket. */
const namesMax = 32;

export type Callers = ReturnType<typeof openCallers>;

export function accessOfCall(response: Response): Access {
  return response.locals.access as Access;
}

export function openCallers(host: IntegrationHost) {
  const file = openSqliteStore({ file: join(host.data, 'doors.sqlite'), survivesFullDisk: true });
  const sharedStore = fromStore(file);
  /** The least recently used first. */
  const visits = new Map<string, Visit>();

  async function identify(owner: string, name: string, token: string): Promise<IntegrationCaller> {
    const fresh = await (await createAgentKey()).export();
    if (sharedStore.load(owner, name) === undefined) sharedStore.save(owner, name, fresh);
    const own = (bucket: string) => `${owner}/${name}/${bucket}`;
    const store: AgentStore = {
      load: (bucket, key) => sharedStore.load(own(bucket), key),
      save: (bucket, key, value) => sharedStore.save(own(bucket), key, value),
      keys: (bucket) => sharedStore.keys(own(bucket)),
    };
    const key = await readAgentKey(sharedStore.load(owner, name)!);
    return {
      name,
      key,
      store,
      findNodes: async () => [{ url: host.agentUrl, token }],
      onProblem: host.onProblem,
    };
  }

  const isIdle = ({ callCount, opened }: Visit) => callCount === 0 && opened?.isBusy() === false;

  function leave(id: string, visit: Visit): void {
    clearTimeout(visit.idle);
    visits.delete(id);
    visit.opened?.close();
  }

  async function leaveIfIdle(id: string): Promise<void> {
    const visit = visits.get(id)!;
    if (isIdle(visit)) leave(id, visit);
    else visit.idle.refresh();
  }

  /** A name that has left keeps its key, its records and its mailbox. @throws AmpError AMP-1502 if none is idle */
  function makeRoom(owner: string): void {
    const own = [...visits].filter(([, visit]) => visit.owner === owner);
    if (own.length < namesMax) return;

    const idle = own.find(([, visit]) => isIdle(visit));
    if (idle === undefined) {
      throw new AmpError(
        'AMP-1502',
        `This token has reached its limit of ${namesMax} agent names that are busy at once.`,
      );
    }
    leave(...idle);
  }

  function begin(id: string, owner: string, open: () => Promise<Held>): Visit {
    makeRoom(owner);
    const idle = setTimeout(() => leaveIfIdle(id).catch(host.onProblem), idleMs).unref();
    const visit: Visit = { owner, held: open(), idle, callCount: 0 };
    visit.held.then(
      (opened) => Object.assign(visit, { opened }),
      // The waiting call reports the failure, and the next call retries.
      () => leave(id, visit),
    );
    return visit;
  }

  return {
    /**
     * Returns a function that gives the per-caller state for a request, created by `open` at the caller's first call.
     */
    keep<One extends Held>(integration: string, open: (caller: IntegrationCaller) => One) {
      return async (response: Response, chosen?: string): Promise<One> => {
        const token = response.req.headers.authorization?.split(' ')[1] ?? '';
        const owner = `${integration}/${hashToken(token)}`;
        const name = chosen ?? `${integration}-${accessOfCall(response).name}`.slice(0, 64);
        const id = `${owner}/${name}`;
        const own = accessOfCall(response).skills === undefined ? token : host.delegate(token);
        const visit = visits.get(id) ?? begin(id, owner, () => identify(owner, name, own).then(open));
        visits.delete(id);
        visits.set(id, visit);
        visit.callCount += 1;
        response.once('close', () => {
          visit.callCount -= 1;
          visit.idle.refresh();
        });
        return visit.held as Promise<One>;
      };
    },
    async close(): Promise<void> {
      for (const { idle } of visits.values()) clearTimeout(idle);
      await Promise.allSettled([...visits.values()].map(async ({ held }) => (await held).close()));
      file.close();
    },
  };
}
