/** The issues of a GitHub repository. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, type Ticket, type Tracker } from './tracker.ts';

interface Issue {
  readonly number: number;
  readonly body: string | null;
  readonly state: 'open' | 'closed';
  readonly pull_request?: object;
}

/** GitHub asks for this pause between changes. */
const pauseMs = 1_000;

const toTicket = ({ number, body, state }: Issue): Ticket => ({
  id: number,
  body: body ?? '',
  isClosed: state === 'closed',
});

/** @param repository such as `https://api.github.com/repos/OWNER/NAME` */
export function openGitHub(repository: string, token: string): Tracker {
  const request = createClient(token);

  return {
    async *list() {
      let url: string | undefined = `${repository}/issues?state=all&sort=created&direction=asc&per_page=100`;
      while (url !== undefined) {
        const response = await request('GET', url);
        const issues = (await response.json()) as Issue[];
        yield* issues.filter((issue) => issue.pull_request === undefined).map(toTicket);
        url = /<([^>]+)>; rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
      }
    },

    async create(title, body) {
      await sleep(pauseMs);
      const response = await request('POST', `${repository}/issues`, { title, body });
      return toTicket((await response.json()) as Issue);
    },

    async update({ id, body, isClosed }, state) {
      const closed = { state: 'closed', state_reason: state === 'landed' ? 'completed' : 'not_planned' };
      await sleep(pauseMs);
      await request('PATCH', `${repository}/issues/${id}`, {
        body,
        ...(isClosed ? closed : { state: 'open' }),
      });
    },
  };
}
