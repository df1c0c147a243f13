/** A worker for the kills on real nodes. It prints each effect, which ends when a line arrives on its input. */
import { once } from 'node:events';
import { startAgents } from '../../../client.ts';
import { defineStepper } from './ten-steps.ts';

const stepper = defineStepper('stepper', (effect) => {
  console.log(JSON.stringify(effect));
  return once(process.stdin, 'data');
});
process.stdin.resume().on('end', () => process.exit());
await startAgents([stepper], { nodes: [JSON.parse(process.argv[2]!)], onWarning: () => undefined });
