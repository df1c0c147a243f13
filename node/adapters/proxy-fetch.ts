/** `fetch` for services outside this machine. Node's own ignores `HTTPS_PROXY` and `NO_PROXY`. */
import { isPrivateAddress } from '../local/private-address.ts';

export const proxyVariable = /^(HTTPS?|NO)_PROXY$/i;

let opened: { readonly settings: string; readonly dispatcher: import('undici').Dispatcher } | undefined;

const hasProxy = () =>
  Object.entries(process.env).some(([name, value]) => /^https?_proxy$/i.test(name) && value);

/** Plain HTTP and private addresses are reached directly, because a proxy would read their prompts and keys, or fail. */
export function mayUseProxy(url: string): boolean {
  const { protocol, hostname = '' } = URL.parse(url) ?? {};
  const host = hostname.replace(/^\[|\]$/g, '');
  return (
    protocol === 'https:' &&
    hasProxy() &&
    !/^(localhost|127\.[\d.]+|::1)$/.test(host) &&
    !isPrivateAddress(host)
  );
}

/**
 * Fetches through a proxy if one applies. There is then no built-in timeout, so the caller's `signal` must
 * limit the call.
 */
export const proxyFetch = (input: string | URL | Request, init?: RequestInit): Promise<Response> =>
  input instanceof Request || !mayUseProxy(String(input)) ? fetch(input, init) : fetchPublic(input, init);

/** For public content, which may pass through a proxy whatever its address. */
export async function fetchPublic(url: string | URL, init?: RequestInit): Promise<Response> {
  if (!hasProxy()) return fetch(url, init);
  const { default: undici } = await import('undici');
  const settings = JSON.stringify(Object.entries(process.env).filter(([name]) => proxyVariable.test(name)));
  if (opened?.settings !== settings) {
    opened = { settings, dispatcher: new undici.EnvHttpProxyAgent({ headersTimeout: 0, bodyTimeout: 0 }) };
  }
  const headers = [...new Headers(init?.headers)];
  // The library's types differ from Node's only in their origin.
  return undici.fetch(url, {
    ...(init as object),
    headers,
    dispatcher: opened.dispatcher,
  }) as unknown as Response;
}

/** The advice for when a server does not answer. `local` is the advice for a server that the user runs. */
export function adviseOnReach(url: string, local: string): string {
  if (!url.startsWith('https:')) return local;
  return mayUseProxy(url)
    ? 'Check the URL, and the proxy in HTTPS_PROXY. If the proxy inspects TLS, name its certificate in NODE_EXTRA_CA_CERTS.'
    : 'Check the URL and the network. Behind a proxy, set HTTPS_PROXY.';
}
