import { test } from 'vitest';
import { checkLivesOfHosts } from './lives-of-hosts.ts';
import { lacksSystemd } from './systemd-fleet.ts';

test.skipIf(lacksSystemd())(
  'the count of machines equals the truth, through clones, renames, reinstalls, uninstalls, crashes and restarts',
  () => checkLivesOfHosts(Number(process.env.AMPMESH_TEST_SEED ?? 1)),
  1_200_000,
);
