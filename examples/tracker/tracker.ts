/** What the mirror needs of an issue tracker, and the HTTP client that both trackers use. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface Task {
  readonly id: string;
  readonly title: string;
  readonly state: 'ready' | 'held' | 'blocked' | 'landed' | 'cancelled';
}

export interface Ticket {
  readonly id: number;
  readonly body: string;
  readonly isClosed: boolean;
}

export interface Tracker {
  /** Open and closed tickets, the oldest first. */
  list(): AsyncIterable<Ticket>;
  create(title: string, body: string): Promise<Ticket>;
  update(ticket: Ticket, state: Task['state']): Promise<void>;
}

const attemptsMax = 5;
const requestMs = 30_000;

/** It repeats a request only after a rate limit. After any other failure, a ticket may have been created. */
export function createClient(token: string) {
  return async (method: string, url: string, body?: object): Promise<Response> => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };

    for (let attempt = 1; ; attempt++) {
      const signal = AbortSignal.timeout(requestMs);
      const response = await fetch(url, {
        method,
        headers,
        signal,
        body: body ? JSON.stringify(body) : null,
      });
      if (response.ok) return response;

      const text = await response.text();
      const waitMs = findWaitMs(response, text, attempt);
      if (waitMs === undefined || attempt === attemptsMax) {
        throw new Error(`${method} ${url} answered ${response.status}: ${text.slice(0, 200)}`);
      }

      console.error(`The tracker limits requests. Waiting ${Math.ceil(waitMs / 1_000)} s.`);
      await sleep(waitMs);
    }
  };
}

function findWaitMs({ status, headers }: Response, text: string, attempt: number): number | undefined {
  if (status !== 403 && status !== 429) return undefined;
  if (Number(headers.get('retry-after')) > 0) return Number(headers.get('retry-after')) * 1_000;
  if (headers.get('x-ratelimit-remaining') === '0') {
    return Math.max(0, Number(headers.get('x-ratelimit-reset')) * 1_000 - Date.now()) + 1_000;
  }

  // Only its message tells GitHub's secondary limit from a missing permission.
  return status === 429 || text.includes('rate limit') ? 30_000 * 2 ** attempt : undefined;
}
