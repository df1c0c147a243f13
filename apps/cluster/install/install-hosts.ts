/** Copies a release to SSH hosts. They need only a POSIX shell, tar and gzip. Nothing that runs there is touched. */
import { createReadStream } from 'node:fs';
import { machine, type } from 'node:os';
import { type ClusterPlan, describeLostHost } from '../cluster-plan.ts';
import { type HostAnswer, mapHosts, runOverSsh } from '../ssh/ssh-hosts.ts';
import { currentWord, releasesWord, toCommand } from './installed-releases.ts';
import type { Release } from './pack-release.ts';

export interface Installation {
  readonly host: string;
  /** The release that the host ran last, if `--install` has put it there. */
  readonly before?: string | undefined;
  /** Set if the host does not have the release now. */
  readonly failure?: HostAnswer;
}

/** The copy is enough for 16 hosts at once on a line of 10 Mbit/s. */
const limitMs = { probe: 60_000, copy: 1_800_000 };

const readFact = (output: string, name: string) => new RegExp(`^ampmesh-${name} (.+)`, 'm').exec(output)?.[1];

export function installOnHosts(
  { hosts, ssh }: Pick<ClusterPlan, 'hosts' | 'ssh'>,
  release: Release,
): Promise<Installation[]> {
  const { id } = release;
  const ownPlatform = `${type()} ${machine()}`;
  const reportPresent = `[ -d ${releasesWord}/${id} ] && echo ampmesh-present yes`;
  const probe = [
    'echo ampmesh-platform $(uname -sm)',
    `echo ampmesh-current $(readlink ${currentWord})`,
    // Not every tar can run another program.
    `tar --version 2>&1 | grep -q GNU && echo ampmesh-zstd $(command -v zstd)`,
    reportPresent,
  ].join('; ');
  // A release gets its name only once it is whole and runs. The move fails if a host with the same home was faster.
  const unpack = (option: string) =>
    [
      `mkdir -p ${releasesWord} && partial=$(mktemp -d ${releasesWord}/partial.XXXXXX) || exit`,
      `trap 'rm -rf "$partial"' EXIT; trap exit HUP PIPE TERM`,
      `tar ${option} -xof - -C "$partial" && ${toCommand(`"$partial"/${id}`)} --version && mv "$partial"/${id} ${releasesWord}/`,
      reportPresent,
    ].join('; ');

  return mapHosts(hosts, async (host) => {
    const probed = await runOverSsh({ ssh, host, script: probe, limitMs: limitMs.probe });
    const platform = readFact(probed.output, 'platform');
    const before = readFact(probed.output, 'current');
    const fail = (fault: string) => ({
      host,
      failure: { health: describeLostHost(host, fault), isReached: probed.isReached },
    });

    if (platform === undefined) return fail(probed.problem);
    if (platform !== ownPlatform) {
      return fail(
        `It runs ${platform}, and this machine ${ownPlatform}. Install ampmesh there yourself, and put it into a cluster without --install.`,
      );
    }
    if (readFact(probed.output, 'present')) return { host, before };

    const usesZstd = release.hasZstd && readFact(probed.output, 'zstd') !== undefined;
    const archive = await release.pack(usesZstd ? 'zstd' : 'gzip');
    const openInput = () => createReadStream(archive);
    const { output, problem } = await runOverSsh({
      ssh,
      host,
      script: unpack(usesZstd ? '--use-compress-program=zstd' : '-z'),
      openInput,
      limitMs: limitMs.copy,
    });
    return readFact(output, 'present') ? { host, before } : fail(`The installation failed. ${problem}`);
  });
}
