import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addRateCommands } from './rate.ts';

test.each(['good --agent writer', 'good --reset draft'])(
  '`rate %s` is refused before it looks for a node',
  async (line) => {
    const home = mkdtempSync(join(tmpdir(), 'ampmesh-rate-'));
    vi.stubEnv('AMPMESH_HOME', home);
    onTestFinished(() => {
      vi.unstubAllEnvs();
      rmSync(home, { recursive: true });
    });
    const program = new Command();
    addRateCommands(program);

    const rating = program.parseAsync(['rate', ...line.split(' '), '--node', 'absent'], { from: 'user' });
    await expect(rating).rejects.toMatchObject({ code: 'AMP-1502' });
  },
);
