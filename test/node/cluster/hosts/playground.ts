/**
 * Three empty hosts to try docs/operating.md on, without a route out: `sudo npx node test/node/cluster/hosts/playground.ts [MINUTES]`.
 * They end, with all that runs on them, at Ctrl-C or after those minutes (45).
 */
import { mkdirSync, readdirSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../../../cli/terminal/screen.ts';
import { setAddress, TestNetwork, whyNoHosts } from './network.ts';

const whyNot = whyNoHosts();
if (whyNot !== undefined) throw new Error(`No hosts: ${whyNot}.`);
const network = new TestNetwork();
const { folder } = network;
symlinkSync(fileURLToPath(new URL('../../../../cli/ampmesh.js', import.meta.url)), join(folder, 'ampmesh'));
const open = await network.addPublicLan();
const places = { alpha: open, beta: open, gamma: await network.addNatLan(open, 1) };
const namespaces = new Set<string>();
const lines = [];
for (const [at, [name, lan]] of Object.entries(places).entries()) {
  const host = await network.addHost(lan, name);
  setAddress(host, lan, 10 + at);
  namespaces.add(readlinkSync(`/proc/${host.pid}/ns/net`));
  const home = join(folder, name);
  mkdirSync(home);
  const variables = [`HOME=${home}`, `PATH=${folder}:${dirname(process.execPath)}:/usr/sbin:/usr/bin`]
    .map(shellWord)
    .join(' ');
  const enter = `nsenter -n -u -t ${host.pid} env -i TERM="$TERM" ${variables} bash -c "\${*:-bash}"`;
  writeFileSync(join(folder, `on-${name}`), `#!/bin/sh\ncd ${shellWord(home)} && exec ${enter}\n`, {
    mode: 0o755,
  });
  lines.push(
    `  ${folder}/on-${name} ['COMMAND']   ${lan.prefix}.${10 + at}${lan === open ? '' : ' behind a NAT'}, home ${home}`,
  );
}
network.checkClosed();
console.log(
  [
    'Three hosts, each with ampmesh installed. Use these like ssh, and cp between the homes like scp:',
    ...lines,
    `To end them: kill ${process.pid}`,
  ].join('\n'),
);

await new Promise((resolve) => {
  setTimeout(resolve, Number(process.argv[2] ?? 45) * 60_000).unref();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, resolve);
});
for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
  try {
    if (namespaces.has(readlinkSync(`/proc/${pid}/ns/net`))) process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended meanwhile.
  }
}
await network.stop();
