/**
 * Runs code that agents wrote: shell commands in a bubblewrap sandbox, and the tools with which an LLM works in a folder.
 *
 * @example await runShell('npm test', { cwd, signal, timeoutMs: 60_000, sandbox: await openSandbox({}) });
 */
export { networkChoices } from '../../host/network-choices.ts';
export { findConfinementProblem } from './confine.ts';
export { type GpuPool, openGpus } from './gpus.ts';
export { openSandbox, type Sandbox, type SandboxSettings } from './open-sandbox.ts';
export { removeFolder, runShell, type ShellInit, type ShellResult } from './run-shell.ts';
export { openScratchTools } from './scratch-tools.ts';
export {
  createWorkspaceTools,
  readWorkspaceFile,
  type Workspace,
  writeWorkspaceFile,
} from './workspace-tools.ts';
