import { expect, test, vi } from 'vitest';
import { lazyIntegrations } from './integrations.ts';

test('integrations that could not be opened are opened at the next request, and only once', async () => {
  const mcp = vi.fn();
  const openIntegrations = vi
    .fn()
    .mockRejectedValueOnce(new Error('disk is full'))
    .mockResolvedValue({ mcp });
  const server = { address: () => ({ address: '127.0.0.1', port: 1 }) };
  const { integration } = lazyIntegrations({ openIntegrations } as never, {} as never, () => [
    server as never,
  ]);
  const request = () => integration('mcp')({} as never, {} as never);

  await expect(request()).rejects.toThrow('disk is full');
  await request();
  await request();
  expect([openIntegrations.mock.calls.length, mcp.mock.calls.length]).toEqual([2, 2]);
});
