/** Lets a page of a listed origin move files, as its agent must. The guard has refused all other origins before. */
import type { RequestHandler } from 'express';

export const allowPageFiles: RequestHandler = ({ method, headers: { origin } }, response, next) => {
  response.vary('origin');
  if (origin === undefined) return next();
  response.set('access-control-allow-origin', origin);
  if (method !== 'OPTIONS') return next();
  response.set({
    'access-control-allow-methods': 'GET, HEAD, PUT',
    'access-control-allow-headers': 'authorization',
  });
  response.status(204).end();
};
