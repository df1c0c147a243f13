/** The command of the table of operations. A task `{ op, input }` makes it perform that operation. */
import { json } from 'node:stream/consumers';

const { content, ballot, known } = (await json(process.stdin)) as {
  content: string | { op: string; input: object };
  ballot?: { options: string[] };
  known?: unknown;
};
if (ballot !== undefined) console.log(ballot.options[0]);
else if (typeof content === 'string') console.log(`by command ${JSON.stringify(known)}`);
else {
  const request = { method: 'POST', body: JSON.stringify(content.input) };
  console.log(await (await fetch(`${process.env.AMPMESH_MESH_URL}/${content.op}`, request)).text());
}
