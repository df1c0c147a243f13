import { BlockList, isIP } from 'node:net';

/** Whether the Internet does not route this address (RFC 1918, 3927, 4193 and 6598). */
export function isPrivateAddress(host: string): boolean {
  const ranges = new BlockList();
  for (const range of ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '169.254.0.0/16']) {
    ranges.addSubnet(range.split('/')[0]!, Number(range.split('/')[1]));
  }
  ranges.addSubnet('fc00::', 7, 'ipv6');
  const ipVersion = isIP(host);
  if (ipVersion === 0) return false;
  return ranges.check(host, ipVersion === 6 ? 'ipv6' : 'ipv4');
}
