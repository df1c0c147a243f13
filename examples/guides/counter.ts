// An agent counts words. Nothing in it is specific to a deployment.
import { defineAgent, defineSkill } from 'ampmesh';

const count = defineSkill({ name: 'count', description: 'Counts the words of a text', readOnly: true });

export const counter = defineAgent({
  name: 'counter',
  skills: [count.handle((text) => `${text.split(' ').length} words`)],
});
