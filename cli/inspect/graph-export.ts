/** A knowledge graph as GraphML (for yEd, Gephi), as Turtle (RDF 1.1) and as a Yjs update. */

export interface ExportedEntity {
  readonly id: string;
  readonly author: string;
  readonly status: string;
  readonly at: number;
  readonly support: number;
  readonly dispute: number;
  readonly body: {
    readonly type: string;
    readonly text: string;
    readonly subject?: string;
    readonly predicate?: string;
    readonly value?: unknown;
    readonly confidence?: number;
  };
}

export interface ExportedRelation {
  readonly author: string;
  readonly kind: string;
  readonly from: string;
  readonly to: string;
}

export interface ExportedGraph {
  readonly space: string;
  readonly entities: readonly ExportedEntity[];
  readonly relations: readonly ExportedRelation[];
}

const fields: readonly (readonly [
  string,
  'string' | 'double' | 'long',
  (entity: ExportedEntity) => unknown,
])[] = [
  ['type', 'string', (entity) => entity.body.type],
  ['text', 'string', (entity) => entity.body.text],
  ['status', 'string', (entity) => entity.status],
  ['author', 'string', (entity) => entity.author],
  ['at', 'long', (entity) => entity.at],
  ['support', 'double', (entity) => entity.support],
  ['dispute', 'double', (entity) => entity.dispute],
  ['subject', 'string', (entity) => entity.body.subject],
  ['predicate', 'string', (entity) => entity.body.predicate],
  [
    'value',
    'string',
    (entity) => (entity.body.value === undefined ? undefined : JSON.stringify(entity.body.value)),
  ],
  ['confidence', 'double', (entity) => entity.body.confidence],
];

/** @see Brandes, Eiglsperger, Lerner, Pich, "Graph Markup Language (GraphML)", 2013 */
export function toGraphml({ space, entities, relations }: ExportedGraph): string {
  const lines = [
    '<?xml version="1.0" encoding="UTF-8"?>',
    '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">',
    ...fields.map(
      ([name, type]) => `  <key id="${name}" for="node" attr.name="${name}" attr.type="${type}"/>`,
    ),
    '  <key id="kind" for="edge" attr.name="kind" attr.type="string"/>',
    '  <key id="by" for="edge" attr.name="by" attr.type="string"/>',
    `  <graph id="${escapeXml(space)}" edgedefault="directed">`,
  ];
  for (const entity of entities) {
    lines.push(`    <node id="${escapeXml(entity.id)}">`);
    for (const [name, , read] of fields) {
      const value = read(entity);
      if (value !== undefined) lines.push(`      <data key="${name}">${escapeXml(String(value))}</data>`);
    }
    lines.push('    </node>');
  }
  // An edge needs both ends: relations may name entities that are not known here.
  const known = new Set(entities.map((entity) => entity.id));
  for (const { author, kind, from, to } of relations) {
    if (!known.has(from) || !known.has(to)) continue;
    lines.push(
      `    <edge source="${escapeXml(from)}" target="${escapeXml(to)}">`,
      `      <data key="kind">${escapeXml(kind)}</data><data key="by">${escapeXml(author)}</data>`,
      '    </edge>',
    );
  }
  return [...lines, '  </graph>', '</graphml>', ''].join('\n');
}

function escapeXml(text: string): string {
  const escapes: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
  return [...text.replaceAll(/[&<>"]/g, (character) => escapes[character]!)]
    .map((character) => (hasPlaceInXml(character.codePointAt(0)!) ? character : '\ufffd'))
    .join('');
}

/** Whether XML 1.0 allows a code point. It forbids most control characters, U+FFFE, U+FFFF and lone surrogates. */
function hasPlaceInXml(code: number): boolean {
  const isControl = code < 0x20 && code !== 0x09 && code !== 0x0a && code !== 0x0d;
  const isSurrogate = code >= 0xd800 && code <= 0xdfff;
  return !isControl && !isSurrogate && code !== 0xfffe && code !== 0xffff;
}

/** @see Beckett, Berners-Lee, Prud'hommeaux, Carothers, "RDF 1.1 Turtle", W3C 2014 */
export function toTurtle({ entities, relations }: ExportedGraph): string {
  const lines = ['@prefix amp: <urn:ampmesh:> .', '@prefix xsd: <http://www.w3.org/2001/XMLSchema#> .', ''];
  for (const entity of entities) {
    const facts = fields.flatMap(([name, type, read]) => {
      const value = read(entity);
      if (value === undefined || name === 'type') return [];
      const literal = type === 'string' ? turtleText(String(value)) : `"${value}"^^xsd:${type}`;
      return [`    amp:${name} ${literal}`];
    });
    lines.push(`${turtleName(entity.id)} a amp:${entity.body.type} ;\n${facts.join(' ;\n')} .`);
  }
  for (const { kind, from, to } of relations) {
    lines.push(`${turtleName(from)} amp:${kind} ${turtleName(to)} .`);
  }
  return `${lines.join('\n')}\n`;
}

/**
 * Writes a new document with the map `entities` and the array `relations`. The stored updates would not do: each author
 * has a document of its own, which lacks the statuses and the erasable texts.
 */
export async function toYjsUpdate({ entities, relations }: ExportedGraph): Promise<Uint8Array> {
  const Y = await import('yjs');
  const document = new Y.Doc();
  document.transact(() => {
    for (const entity of entities) document.getMap('entities').set(entity.id, entity);
    document.getArray('relations').push([...relations]);
  });
  return Y.encodeStateAsUpdate(document);
}

function turtleName(id: string): string {
  return `<urn:ampmesh:entity:${encodeURIComponent(id)}>`;
}

function turtleText(text: string): string {
  // JSON's escapes are Turtle's, but for the controls that JSON writes as \u00xx: Turtle has those too.
  return JSON.stringify(text);
}
