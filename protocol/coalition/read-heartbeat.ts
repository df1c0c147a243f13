import type { Content } from '../contract-net/bodies.ts';

/** Returns the fencing numbers under which the sender of a heartbeat works, and whether it is the coordinator. */
export function readHeartbeat(content: Content | undefined): { work: readonly number[]; lead: boolean } {
  const fields = typeof content === 'object' ? content : {};
  const work = Array.isArray(fields.work) ? fields.work : [];
  return { work: work.filter((entry) => typeof entry === 'number'), lead: fields.lead === true };
}
