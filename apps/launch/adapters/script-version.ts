/** Derives a command's version from its script, so that cached answers from before an edit are not reused. */
import { hash } from 'node:crypto';
import { existsSync, statSync, unwatchFile, watchFile } from 'node:fs';
import type { AgentKind } from '../../host/agent-kind.ts';

/** Polling interval, shorter than the time it takes to save a file and run a command. */
const lookMs = 250;

/**
 * Announces a new agent version whenever the script file changes. Each task starts the script again, so edits apply
 * without a restart.
 */
export function followScript(kind: AgentKind, command: readonly string[]): AgentKind {
  const script = findScript(command);

  function describe(): AgentKind['capabilities'] {
    const saved = script === undefined ? undefined : statSync(script, { throwIfNoEntry: false });
    const digest = hash('sha256', JSON.stringify([command, saved?.size, saved?.mtimeMs])).slice(0, 12);
    return kind.capabilities.map((capability) => {
      const mode = (capability.version as { name: string } | undefined)?.name;
      const name = mode === undefined ? digest : `${mode}-${digest}`;
      return { ...capability, version: { name, trafficShare: 1 } };
    });
  }

  return {
    ...kind,
    capabilities: describe(),
    serve(seat) {
      const stop = kind.serve(seat);
      if (script === undefined) return stop;
      const announce = (): void => {
        for (const capability of describe()) seat.agent.announce(capability);
      };
      watchFile(script, { interval: lookMs, persistent: false }, announce);
      return () => {
        unwatchFile(script, announce);
        return stop();
      };
    },
  };
}

/** The first file argument after any interpreter. Later ones may be logs that change with every task. */
function findScript(command: readonly string[]): string | undefined {
  const interpreter = /(^|[\\/])(env|(ba|z|da)?sh|node|deno|bun|python[\d.]*|ruby|perl|php)(\.exe)?$/;
  return command.find((word) => !interpreter.test(word) && existsSync(word) && statSync(word).isFile());
}
