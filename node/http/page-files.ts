/**
 * CORS headers that let web pages from allowed origins transfer blobs. The guard has already rejected other origins.
 */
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
