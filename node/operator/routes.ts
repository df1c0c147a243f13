/** The HTTP routes behind `ampmesh mesh`, `people`, `access`, `space` and `quotas`. */
import express, { type RequestHandler, type Response } from 'express';
import { matchSchema } from '../../protocol/decode.ts';
import { accept, type Checked } from '../../protocol/errors.ts';
import * as f from '../../protocol/message-fields.ts';
import type { NodeAccessControl } from '../access/index.ts';
import type { Route } from '../permissions/index.ts';
import type { QuotaWatch } from '../quotas/index.ts';
import { type InvitationAdmin, invitationChangeSchema } from './invitation-admin.ts';
import { type MembershipAdmin, meshChangeSchema } from './membership-admin.ts';
import { type PeopleAdmin, peopleChangeSchema } from './people-admin.ts';
import { type SpaceAdmin, spaceChangeSchema } from './space-admin.ts';

export interface AdminServices {
  readonly mesh: MembershipAdmin;
  readonly invitations: InvitationAdmin;
  readonly people: PeopleAdmin;
  readonly spaces: SpaceAdmin;
  readonly accessControl: NodeAccessControl;
  readonly quotas: QuotaWatch;
}

/** Registers the admin routes. `serve` checks the permission table before each request. */
export function serveAdminRoutes(
  { mesh, invitations, people, spaces, quotas, accessControl }: AdminServices,
  serve: (route: Route, ...handlers: RequestHandler<Record<string, string>>[]) => void,
  answer: (answered: Checked<unknown>, response: Response) => void,
): void {
  const json = express.json({ limit: '4kb' });
  serve('GET /quotas', (_request, response) => void response.json(quotas.list()));
  serve('GET /access', async ({ query }, response) => {
    const machines = query.mesh === undefined ? undefined : await accessControl.readReports();
    response.json({ ...accessControl.readFacts(), machines });
  });
  serve('GET /access/log', async ({ query }, response) => {
    const read = matchSchema(f.unixMs, Number(query.since ?? 0));
    const logOrRefusal = read.ok ? accept(await accessControl.readLog(read.value)) : read;
    answer(logOrRefusal, response);
  });
  serve('GET /members', async (_request, response) => void response.json(await mesh.list()));
  serve('POST /members', express.json({ limit: '1mb' }), async ({ body }, response) => {
    const read = matchSchema(meshChangeSchema, body);
    if (!read.ok) return answer(read, response);

    const changed = await mesh.change(read.value);
    // The machine that appoints an operator may be switched off next.
    if (changed.ok && read.value.change === 'add-operator') await invitations.sync();
    if (changed.ok && read.value.change === 'remove-operator' && read.value.keepTokens) {
      await invitations.keepFrom(changed.value.node!);
    }
    answer(changed, response);
  });
  serve('GET /invitations', (_request, response) => void response.json(invitations.list()));
  serve('POST /invitations', json, async ({ body }, response) => {
    const read = matchSchema(invitationChangeSchema, body);
    answer(read.ok ? await invitations.change(read.value) : read, response);
  });
  serve('GET /people', (_request, response) => void response.json(people.list()));
  serve('POST /people', express.json({ limit: '64kb' }), async ({ body }, response) => {
    const read = matchSchema(peopleChangeSchema, body);
    answer(read.ok ? await people.change(read.value) : read, response);
  });
  serve('GET /spaces', (_request, response) => void response.json(spaces.list()));
  serve('GET /spaces/:id', ({ params: { id = '' } }, response) => answer(spaces.show(id), response));
  serve('POST /spaces/:id', json, async ({ params: { id = '' }, body }, response) => {
    const read = matchSchema(spaceChangeSchema, body);
    answer(read.ok ? await spaces.change(id, read.value) : read, response);
  });
}
