/** Reads the settings `workStore` and `workStoreCreds`. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { AmpError } from '../../../protocol/errors.ts';

export interface NatsSettings {
  readonly workStore?: string;
  readonly workStoreCreds?: string;
  readonly meshId: string;
}

export interface NatsTarget {
  /** Each as `host:port`. */
  readonly servers: string[];
  readonly stream: string;
  /** The JetStream domain, which a client of a leaf server names to reach the hub. */
  readonly domain: { readonly domain: string } | undefined;
  readonly isTls: boolean;
  readonly login: { readonly user: string; readonly pass: string } | { readonly token: string } | undefined;
  readonly creds: Uint8Array | undefined;
}

/** @throws AmpError AMP-1501, without quoting the URL, which may hold a password. */
export function readNatsSettings({ workStore = '', workStoreCreds = '', meshId }: NatsSettings) {
  if (workStore.trim() === '') return undefined;
  const urls = workStore.split(',').map((text) => {
    const url = URL.parse(text.trim());
    if (
      url === null ||
      !/^(nats|tls):$/.test(url.protocol) ||
      url.hostname === '' ||
      !/^(\?domain=[\w-]+)?$/.test(url.search)
    ) {
      throw invalid(
        'workStore must be URLs like nats://host:4222 or tls://user:password@host:4222/STREAM?domain=NAME.',
      );
    }
    return url;
  });
  const names = new Set(urls.map(({ pathname }) => pathname.slice(1)).filter((name) => name !== ''));
  // Meshes with the same name and different keys must not share a stream.
  const [stream = `ampmesh-${createHash('sha256').update(meshId).digest('hex').slice(0, 16)}`] = names;
  if (names.size > 1 || !/^[\w-]{1,64}$/.test(stream)) {
    throw invalid('workStore must name one stream, with up to 64 letters, digits, "-" and "_".');
  }
  const [domain, ...otherDomains] = new Set(
    urls.flatMap(({ searchParams }) => searchParams.getAll('domain')),
  );
  if (otherDomains.length > 0) throw invalid('workStore must name at most one JetStream domain.');
  const withLogin = urls.find(({ username }) => username !== '');
  const [user = '', pass = ''] = [withLogin?.username, withLogin?.password].map(decode);
  const credentials = pass === '' ? { token: user } : { user, pass };
  return {
    servers: urls.map(({ hostname, port }) => `${hostname}:${port || 4222}`),
    stream,
    domain: domain === undefined ? undefined : { domain },
    isTls: urls.some(({ protocol }) => protocol === 'tls:'),
    login: user === '' ? undefined : credentials,
    creds: workStoreCreds === '' ? undefined : readCreds(workStoreCreds),
  } satisfies NatsTarget;
}

function decode(text = ''): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid('In the password of workStore, write "%" as "%25".');
  }
}

function readCreds(file: string): Uint8Array {
  try {
    // The client library needs Unix line endings, and one after the last line.
    return Buffer.from(`${readFileSync(file, 'utf8').replaceAll('\r\n', '\n')}\n`);
  } catch (error) {
    throw new AmpError('AMP-1501', `${file} cannot be read.`, { name: 'workStoreCreds' }, error);
  }
}

function invalid(message: string): AmpError {
  return new AmpError('AMP-1501', message, { name: 'workStore' });
}
