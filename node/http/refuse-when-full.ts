/** Refuses an operator's changes on a full disk, where their write would stop the node. */
import type { RequestHandler } from 'express';
import { fullDiskMessage } from '../../protocol/machines/full-disk.ts';
import type { Route } from '../permissions/index.ts';

/** `POST /members` decides by itself, because a full machine can still retire. */
const storingRoutes: readonly Route[] = [
  'POST /approvals/:id',
  'POST /mail/:id/resend',
  'POST /tokens',
  'DELETE /tokens/:name',
  'POST /people',
  'POST /invitations',
  'POST /spaces/:id',
];

export function refuseWhenFull(
  route: Route,
  isFull: () => boolean,
): RequestHandler<Record<string, string>>[] {
  if (!storingRoutes.includes(route)) return [];
  return [
    (_request, response, next) => {
      if (isFull()) response.status(507).json({ code: 'AMP-1301', error: fullDiskMessage });
      else next();
    },
  ];
}
