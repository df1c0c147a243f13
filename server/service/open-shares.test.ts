import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { refuseOpenShare } from './open-shares.ts';

async function answerWith(status: number, list: readonly object[]): Promise<NodeAccess> {
  const server = createServer((_, response) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(list)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return {
    httpUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    token: 'any',
  } as NodeAccess;
}

test('a share needs no audience only if the node confirms that the mesh has no people', async () => {
  await expect(refuseOpenShare('notes', await answerWith(200, []))).resolves.toBeUndefined();
  await expect(refuseOpenShare('notes', await answerWith(200, [{ kind: 'person' }]))).rejects.toThrow(
    'This mesh has people',
  );
  await expect(refuseOpenShare('notes', await answerWith(403, []))).rejects.toThrow('No node can tell');
});
