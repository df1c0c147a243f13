/** The sharing side of `sqlite.system.test.ts`. It must not stay root, because SQLite then gives its files away. */

import { once } from 'node:events';
import { chownSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { serveFolder } from '../../../apps/sources/folder/serve-folder.ts';
import { connectAgent, createAgentKey, createMemoryStore } from '../../../client.ts';

const [folder = '', home = '', url = '', token = ''] = process.argv.slice(2);
const otherUser = 65_533;
process.once('disconnect', () => process.exit());

const agent = await connectAgent({ nodes: [{ url, token }], name: 'shop', key: await createAgentKey() });
const ignore = () => undefined;
const seat = { agent, store: createMemoryStore(), folder: home, note: ignore, warn: ignore };
await serveFolder(seat, { folder, share: 'passages', include: ['databases'] }).ready;
process.send!('ready');

// By now it has loaded its code, which another user may not be able to read.
await once(process, 'message');
if (process.getuid?.() === 0) {
  for (const file of readdirSync(home, { recursive: true, encoding: 'utf8' })) {
    chownSync(join(home, file), otherUser, otherUser);
  }
  process.setgid!(otherUser);
  process.setuid!(otherUser);
}
process.send!('dropped');
