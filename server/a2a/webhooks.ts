/** Push notifications. A caller names the address, so the node posts only to hosts that its operator listed. */
import { ExponentialBackoff, handleAll, retry } from 'cockatiel';
import { reasonOf } from '../../client/connection/index.ts';

export interface Webhook {
  readonly id: string;
  readonly url: string;
  readonly token: string;
  readonly authentication?: { readonly scheme: string; readonly credentials: string } | undefined;
}

/** The specification advises 10 to 30 s. */
const answerMsMax = 10_000;
const retriesMax = 5;

/** `hosts` holds names, each for all its ports, or as `name:port` for one. */
export function isListedWebhook(hosts: readonly string[], address: string): boolean {
  const url = URL.parse(address);
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== '' || url.password !== '') {
    return false;
  }
  const port = url.port || (url.protocol === 'https:' ? 443 : 80);
  return hosts.some((host) => [url.hostname, `${url.hostname}:${port}`].includes(host.toLowerCase()));
}

export function createWebhookSender(hosts: readonly string[], onProblem: (problem: string) => void) {
  const stopped = new AbortController();
  const patiently = retry(handleAll, {
    maxAttempts: retriesMax,
    backoff: new ExponentialBackoff({ initialDelay: 500 }),
  }).dangerouslyUnref();
  /** The last notification of each webhook: the next one waits for it. */
  const last = new Map<string, Promise<unknown>>();

  async function post({ url, token, authentication }: Webhook, body: string): Promise<void> {
    // The list may have changed since the webhook was stored.
    if (!isListedWebhook(hosts, url)) throw new Error('its host is not in the setting `webhooks`');
    const headers = {
      'content-type': 'application/a2a+json',
      ...(token !== '' && { 'x-a2a-notification-token': token }),
      ...(authentication && { authorization: `${authentication.scheme} ${authentication.credentials}` }),
    };
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(answerMsMax)]);
    const response = await fetch(url, { method: 'POST', headers, body, signal, redirect: 'error' });
    await response.body?.cancel();
    if (!response.ok) throw new Error(`it answered ${response.status}`);
  }

  return {
    send(task: string, webhooks: readonly Webhook[], update: object): void {
      for (const webhook of webhooks) {
        const key = `${task} ${webhook.id}`;
        const sent: Promise<unknown> = Promise.resolve(last.get(key))
          .then(() => patiently.execute(() => post(webhook, JSON.stringify(update)), stopped.signal))
          .catch(
            (error) =>
              stopped.signal.aborted ||
              onProblem(`A webhook of task ${task} failed and will not be retried: ${reasonOf(error)}`),
          )
          .finally(() => last.get(key) === sent && last.delete(key));
        last.set(key, sent);
      }
    },
    stop: () => stopped.abort(),
  };
}
