export { startHost } from '../../../apps/launch/host/host-process.ts';
