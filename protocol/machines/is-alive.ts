import { fieldsOf } from '../fields-of.ts';

/** Whether a process of this machine runs. Call it only in Node.js. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (fieldsOf(error).code !== 'EPERM') return false;
  }
  return !isZombie(pid);
}

/** A process that has ended takes signals until its parent reaps it. The first process of a container may never do that. */
function isZombie(pid: number): boolean {
  try {
    const status = process.getBuiltinModule('node:fs').readFileSync(`/proc/${pid}/status`, 'utf8');
    // A zombie's files and ports stay open until its last thread has ended.
    return /^State:\s+Z/m.test(status) && /^Threads:\s+1$/m.test(status);
  } catch {
    // The system is not Linux, or the process is hidden.
    return false;
  }
}
