/** Arguments of `unshare`, before a script. The namespace has only loopback, and all its processes end with the script. */
export const isolate = [
  '--net',
  '--pid',
  '--mount-proc',
  '--kill-child',
  'sh',
  '-ec',
  'ip link set lo up; node "$0" "$@"; exit',
];
