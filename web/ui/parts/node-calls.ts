/** The web UI's HTTP client. Views read through `node-data.ts`, and act through `postToNode`. */
import type { PageAct } from '../../../server/web-api/user-actions.ts';

export const proofKey = 'ampmesh-proof';
const changes = new EventTarget();

export async function callNode(path: string, init: RequestInit = {}): Promise<Response> {
  const proof = localStorage.getItem(proofKey);
  const headers = { ...init.headers, ...(proof !== null && { 'x-ampmesh-page': proof }) };
  const response = await fetch(path, { ...init, headers }).catch((cause: unknown) => {
    throw new Error('The node does not answer.', { cause });
  });
  if (response.ok) return response;
  if (response.status === 401 && proof !== null && proof === localStorage.getItem(proofKey)) {
    localStorage.removeItem(proofKey);
    dispatchEvent(new Event('storage'));
  }
  if (response.status === 401) {
    throw new Error('The node rejected this token. It is invalid, expired or revoked.');
  }
  const { error } = response.headers.get('content-type')?.includes('json')
    ? await response.json()
    : { error: undefined };
  throw new Error(error?.message ?? error ?? `The node answers ${response.status}.`, {
    cause: response.status,
  });
}

export const asJson = (body: object, headers = {}) => ({
  method: 'POST',
  headers: { 'content-type': 'application/json', ...headers },
  body: JSON.stringify(body),
});

/**
 * Sends a change to the node. All data on the page is then read again, also after a refusal, which may mean that
 * the data is outdated.
 */
export async function postToNode<Answer>(path: string, body: object, headers = {}): Promise<Answer> {
  try {
    return await (await callNode(path, asJson(body, headers))).json();
  } finally {
    changes.dispatchEvent(new Event('change'));
  }
}

/** Calls `listener` after each change by the user. */
export const onChange = (listener: () => void) => changes.addEventListener('change', listener);

export const doAct = (wanted: PageAct) => postToNode<{ id?: string }>('page/acts', wanted);

/** Has the browser stream a response to a file. Such a request cannot carry the session's proof, so it gets a code. */
export async function downloadFromNode(path: string, name: string): Promise<void> {
  const url = new URL(path, location.href);
  const { code } = await (
    await callNode('page/links', asJson({ download: `/${path.split('?')[0]}` }))
  ).json();

  url.searchParams.set('download', code);
  Object.assign(document.createElement('a'), { href: url.href, download: name }).click();
}
