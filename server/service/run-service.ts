/** The service's own process: the supervisor, its control socket and its log. */

import { once } from 'node:events';
import { rmSync, unwatchFile, watchFile } from 'node:fs';
import { createServer } from 'node:net';
import { describeFailure } from '../../apps/host/backoff.ts';
import { writeOutGrants } from '../../migrations/server/service-grants.ts';
import { openSqliteStore } from '../../node/adapters/sqlite-store.ts';
import { unlessDiskFull } from '../../node/local/disk-space.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { setTitle } from '../../node/local/own-command.ts';
import { markBoot } from '../../node/local/renamed-host.ts';
import { shrinkWhenIdle } from '../../node/local/shrink-when-idle.ts';
import { reserveSpareFile } from '../../node/local/spare-file.ts';
import { markStarted, markStarting } from '../../node/local/starting-nodes.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { watchRemovedParts } from './forget-removed.ts';
import { controlSocket, environmentFile, hasService, serviceFile } from './service-client.ts';
import { openServiceLog } from './service-log.ts';
import { Supervisor } from './supervisor.ts';

/** Files are polled, because editors replace them and network file systems send no events. */
const pollMs = 2_000;

/**
 * Runs until a signal or `ampmesh down`.
 * @param ending also stops it, with the milliseconds that running work may still take
 * @throws AmpError AMP-1523 if the service runs already, AMP-1502 if it was never set up
 */
export async function runService(onLine?: (line: string) => void, ending?: Promise<number>): Promise<void> {
  if (!hasService()) {
    throw new AmpError('AMP-1502', `${serviceFile()} does not exist. Run "ampmesh up" first.`);
  }
  const lock = takeLock();
  unlessDiskFull(() => markBoot(homeFolder()));
  reserveSpareFile();
  setTitle('service');
  shrinkWhenIdle();
  // Commands wait for the node from now on.
  markStarting();
  const log = openServiceLog(onLine);
  // While the state file is invalid, the supervisor reports that, and the next change of the file repeats this.
  const upgrade = () => writeOutGrants().catch((error: unknown) => log('service', describeFailure(error)));
  await upgrade();
  const supervisor = new Supervisor(log);
  const removed = watchRemovedParts(
    () => supervisor.status(),
    (line) => log('service', line),
  );
  function reload(): void {
    removed.remember();
    supervisor.reload(true);
  }
  const asked = Promise.withResolvers<undefined>();
  const stopped = Promise.withResolvers<void>();
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', async (data) => {
      const request = String(data).trim();
      const isRestart = request.startsWith('restart ');
      if (isRestart) supervisor.stopPart(request.slice('restart '.length));
      if (isRestart || request === 'reload') reload();
      if (request === 'stop') {
        asked.resolve(undefined);
        await stopped.promise;
      }
      socket.end(JSON.stringify(supervisor.status()));
    });
  });
  if (process.platform !== 'win32') rmSync(controlSocket(), { force: true });
  await once(server.listen(controlSocket()), 'listening');
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => asked.resolve(undefined));
  process.on('SIGHUP', reload);
  const files = [serviceFile(), environmentFile()];
  for (const file of files) watchFile(file, { interval: pollMs }, () => void upgrade().then(reload));
  log('service', `Release ${supervisor.status().release} starts as process ${process.pid}.`);
  supervisor.reload();
  if (supervisor.status().node.state === 'stopped') markStarted();

  const drainMs = await Promise.race([ending ?? asked.promise, asked.promise]);
  log('service', 'Stopping.');
  for (const file of files) unwatchFile(file);
  removed.remember();
  removed.stop();
  await supervisor.stop(drainMs);
  // An upgrade in place removes this module's file.
  await import('../../node/adapters/embedders/release-models.ts').then(
    ({ releaseModels }) => releaseModels(homeFolder()),
    () => log('service', 'The embedding processes end when they are idle.'),
  );
  server.close();
  lock.close();
  stopped.resolve();
}

/** A database's lock ends with its process on every system, unlike a file with a process id. */
function takeLock() {
  try {
    return openSqliteStore({ file: homeFolder('service', 'lock.sqlite') });
  } catch (error) {
    if (!isErrorNamed(error, 'store-in-use')) throw error;
    throw new AmpError('AMP-1523', `The service is already running: ${error.what}`, error.facts, error);
  }
}
