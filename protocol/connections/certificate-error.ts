import { AmpError } from '../errors.ts';

const seeRunbook = 'See "Turn on TLS" in docs/runbooks.md.';

/** Returns an error that names the cause if a failed `fetch` was a TLS failure. Node reports OpenSSL's code as the cause. */
export function findCertificateError(error: unknown, origin: string): AmpError | undefined {
  const { code, message } = ((error as Error).cause ?? {}) as { code?: unknown; message?: string };
  if (typeof code !== 'string') return undefined;
  if (code.startsWith('ERR_SSL_')) {
    return new AmpError(
      'AMP-1503',
      `${origin} does not speak TLS. Use ws:// or http://, or give the node a certificate.`,
      { code },
      error,
      seeRunbook,
    );
  }
  if (!/CERT|SIGNATURE|ISSUER|INVALID_CA/.test(code)) return undefined;
  const advice = 'For a private certificate authority, set NODE_EXTRA_CA_CERTS to its file.';
  return new AmpError(
    'AMP-1503',
    `The TLS certificate of ${origin} was rejected: ${message} (${code}). ${advice}`,
    { code },
    error,
    seeRunbook,
  );
}
