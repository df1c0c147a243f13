/**
 * Browser sessions for the web UI. A session stands in for a token and has two secrets: an HttpOnly cookie, and a proof
 * that the browser stores per origin and sends in a header. Browsers send cookies to every port of a host, so the
 * cookie alone grants nothing. The token is stored encrypted under both secrets, and the node stores neither.
 */
import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto';
import type { Request, RequestHandler, Response } from 'express';
import * as z from 'zod';
import type { Store } from '../../protocol/ports.ts';
import { type Access, operatorName } from '../permissions/index.ts';

interface Visitor {
  readonly token: string;
  readonly name: string;
}

interface SavedSession {
  readonly sealed: string;
  readonly untilMs: number;
}

const bucket = 'page-sessions';
const proofHeader = 'x-ampmesh-page';
const linkMs = 15 * 60_000;
const sessionMs = 30 * 24 * 3_600_000;
/** Maximum number of login links, and of sessions, per token. The oldest is evicted first. A heuristic value. */
const perTokenMax = 64;
/** A fixed IV is safe because each key encrypts only once. */
const iv = Buffer.alloc(12);
const tagBytes = 16;
const linkRequest = z.object({
  name: z
    .string()
    .trim()
    .regex(/^[\p{L}\p{N}][\p{L}\p{M}\p{N} .'_@-]{0,63}$/u)
    .optional(),
  /** The code is then good for one GET of this path, so that a browser can stream a download to disk. */
  download: z.string().max(1_000).optional(),
});
const makeSecret = () => randomBytes(32).toString('base64url');

export function createPageSessions(
  store: Store,
  node: string,
): Record<'recognise' | 'makeLink' | 'enter' | 'leave', RequestHandler> {
  // Nodes on one machine share the browser's cookies, so the name includes the node id.
  const cookie = `ampmesh-${node.slice(-12)}`;
  const links = new Map<
    string,
    Visitor & { readonly untilMs: number; readonly download: string | undefined }
  >();

  /**
   * Derives a session's row key and encryption key. A proof starts with a token tag, so one token's rows are adjacent.
   */
  function derive(proof: string, secret: string) {
    const row = `${proof.slice(0, 16)}/${hash('sha256', `row ${proof} ${secret}`)}`;
    return { row, key: hash('sha256', `key ${proof} ${secret}`, 'buffer') };
  }

  /**
   * Finds the request's session. Every cookie of this name is tried, since another port of the host may have set
   * such a cookie.
   */
  function find(request: Request): (Visitor & { readonly row: string }) | undefined {
    for (const pair of (request.headers.cookie ?? '').split('; ')) {
      if (!pair.startsWith(`${cookie}=`)) continue;
      const { row, key } = derive(request.get(proofHeader) ?? '', pair.slice(cookie.length + 1));
      const saved = JSON.parse(
        (store.get(bucket, row) as string | undefined) ?? 'null',
      ) as SavedSession | null;
      if (saved === null || saved.untilMs < Date.now()) continue;
      const bytes = Buffer.from(saved.sealed, 'base64');
      const decipher = createDecipheriv('aes-256-gcm', key, iv).setAuthTag(bytes.subarray(-tagBytes));
      const text = Buffer.concat([decipher.update(bytes.subarray(0, -tagBytes)), decipher.final()]);
      return { ...(JSON.parse(text.toString()) as Visitor), row };
    }
    return undefined;
  }

  function begin({ token, name }: Visitor, request: Request, response: Response): void {
    const mark = hash('sha256', `mark ${node} ${token}`).slice(0, 16);
    const proof = mark + makeSecret();
    const secret = makeSecret();
    const { row, key } = derive(proof, secret);
    const cipher = createCipheriv('aes-256-gcm', key, iv);
    const sealed = Buffer.concat([
      cipher.update(JSON.stringify({ token, name })),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
    const saved: SavedSession = { sealed: sealed.toString('base64'), untilMs: Date.now() + sessionMs };
    const old = store
      .scan(bucket, `${mark}/`, `${mark}0`, perTokenMax)
      .map(({ key, value }) => ({ key, ...(JSON.parse(value as string) as SavedSession) }))
      .sort((a, b) => b.untilMs - a.untilMs)
      .filter(({ untilMs }, at) => at + 1 >= perTokenMax || untilMs < Date.now());
    store.commit([
      ...old.map(({ key }) => ({ bucket, key, value: null })),
      { bucket, key: row, value: JSON.stringify(saved) },
    ]);
    const secure = request.get('origin')?.startsWith('https:') === true;
    response
      .cookie(cookie, secret, { httpOnly: true, sameSite: 'strict', secure, maxAge: sessionMs })
      .json({ proof });
  }

  function takeLink(code: string, download?: string): Visitor | undefined {
    const link = links.get(code);
    links.delete(code);
    return link !== undefined && link.untilMs > Date.now() && link.download === download ? link : undefined;
  }

  function findDownloader({ method, path, query }: Request): Visitor | undefined {
    return method === 'GET' && typeof query.download === 'string'
      ? takeLink(query.download, path)
      : undefined;
  }

  return {
    /** Middleware that sets the request's Authorization header to its session's token. */
    recognise(request, response, next) {
      const visitor = request.headers[proofHeader] === undefined ? findDownloader(request) : find(request);
      if (visitor !== undefined) {
        request.headers.authorization = `Bearer ${visitor.token}`;
        response.set('cache-control', 'no-store').locals.person = visitor.name;
      }
      next();
    },
    makeLink(request, response) {
      const asked = linkRequest.safeParse(request.body ?? {}).data;
      if (asked === undefined || asked.name === operatorName) {
        const error = `A name must have up to 64 alphanumeric characters, spaces or .'_@- and must not be "${operatorName}".`;
        return void response.status(400).json({ code: 'AMP-1502', error });
      }
      const token = request.headers.authorization!.split(' ')[1]!;
      const own = [...links].filter(([, link]) => link.token === token);
      if (own.length >= perTokenMax) links.delete(own[0]![0]);
      for (const [code, { untilMs }] of links) if (untilMs < Date.now()) links.delete(code);
      const code = makeSecret();
      const untilMs = Date.now() + linkMs;
      links.set(code, {
        token,
        name:
          asked.name ??
          (asked.download && response.locals.person) ??
          defaultPersonName(response.locals.access as Access),
        download: asked.download,
        untilMs,
      });
      response.json({ code, expiresAt: untilMs });
    },
    enter(request, response) {
      const code = z.object({ code: z.string() }).safeParse(request.body).data?.code ?? '';
      const link = takeLink(code);
      if (link !== undefined) return begin(link, request, response);
      response
        .status(400)
        .json({ code: 'AMP-2501', error: 'This link was used already, or is older than 15 minutes.' });
    },
    leave(request, response) {
      const visitor = find(request);
      if (visitor !== undefined) {
        store.commit([{ bucket, key: visitor.row, value: null }]);
        response.clearCookie(cookie);
      }
      response.json({});
    },
  };
}

export function defaultPersonName(access: Access): string {
  return access.hash === undefined || access.name === operatorName ? 'person' : access.name.slice(0, 64);
}
