/** The reference of a scenario's keys, from the schema that validates them. */
import { peersKeys } from '../../sim/peers/peers-scenario.ts';
import { commonKeys } from '../../sim/scenario/common-keys.ts';
import type { Field, Shape } from '../../sim/scenario/shape.ts';
import { code, renderPage, renderTable } from './markdown.ts';

type Fields = Readonly<Record<string, Field>>;

export function renderScenarioFilePage(): string {
  return renderPage('Scenario file reference', [
    'A scenario is a YAML file that describes a [study](../studies.md). Keys in bold are required. [The simulator reference](simulator.md) explains faults, graphs, stepped models and teams.',
    '## Keys of every model',
    renderKeys(commonKeys),
    '## Keys of the model `peers`',
    renderKeys(peersKeys),
  ]);
}

function renderKeys(fields: Fields): string {
  const rows = Object.entries(fields).map(([key, field]) => {
    const { note, shape } = field;
    if (note === undefined) throw new Error(`The scenario key ${key} needs a note.`);
    return [nameKey(key, field), `${note[0]!.toUpperCase()}${note.slice(1)}.`, describeShape(shape)];
  });
  return renderTable(['Key', 'Meaning', 'Value'], rows);
}

function nameKey(key: string, { isRequired }: Field): string {
  return isRequired ? `**${code(key)}**` : code(key);
}

function describeShape(shape: Shape): string {
  switch (shape.type) {
    case 'text':
      return shape.oneOf?.map(code).join(', ') ?? 'text';
    case 'list':
      return `list of ${describeShape(shape.of)}`;
    case 'table':
      return `map from names to ${describeShape(shape.of)}`;
    case 'map':
      return `{ ${Object.entries(shape.keys)
        .map(([key, field]) => nameKey(key, field))
        .join(', ')} }`;
    case 'cases':
      return `{ **${code('kind')}**: ${Object.keys(shape.cases).map(code).join(', ')} }`;
    case 'either':
      return shape.of.map(describeShape).join(' or ');
    default:
      return shape.type;
  }
}
