/** The tasks of a Vikunja project, through version 1 of its API. */
import { createClient, type Ticket, type Tracker } from './tracker.ts';

interface VikunjaTask {
  readonly id: number;
  readonly description: string;
  readonly done: boolean;
}

const toTicket = ({ id, description, done }: VikunjaTask): Ticket => ({
  id,
  body: description,
  isClosed: done,
});

/** @param project such as `https://tasks.example.com/api/v1/projects/7` */
export function openVikunja(project: string, token: string): Tracker {
  const request = createClient(token);

  return {
    async *list() {
      let pageCount = 1;
      for (let page = 1; page <= pageCount; page++) {
        const response = await request('GET', `${project}/tasks?sort_by=id&order_by=asc&page=${page}`);
        pageCount = Number(response.headers.get('x-pagination-total-pages'));
        yield* (((await response.json()) as VikunjaTask[] | null) ?? []).map(toTicket);
      }
    },

    async create(title, description) {
      const response = await request('PUT', `${project}/tasks`, { title, description });
      return toTicket((await response.json()) as VikunjaTask);
    },

    async update({ id, body, isClosed }) {
      const url = new URL(`../tasks/${id}`, project).href;
      // An update clears the fields that it lacks, such as assignees and the due date.
      const current = (await (await request('GET', url)).json()) as VikunjaTask;
      await request('POST', url, { ...current, description: body, done: isClosed });
    },
  };
}
