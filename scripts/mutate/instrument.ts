/**
 * Writes all mutants of a file into one program, as Stryker does: `a < b` becomes `(isMutant(7) ? a <= b : a < b)`.
 * So a test loads the file once, and switches between the mutants. Code that runs while a module loads has no mutants.
 */
import { stripTypeScriptTypes } from 'node:module';
import { parseAst } from 'vitest/node';
import { switchName } from './verdicts.ts';

export interface Mutant {
  readonly id: number;
  readonly file: string;
  readonly line: number;
  /** For people, such as `a < b → a <= b`. */
  readonly change: string;
}

/** A node of an ESTree, with the fields that some kinds have. */
interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly operator: string;
  readonly name: string;
  readonly value: unknown;
  readonly left: Node;
  readonly right: Node;
  readonly argument: Node;
  readonly callee: Node;
  readonly property?: Node;
  readonly test?: Node;
}

const otherOperators: Readonly<Record<string, readonly string[]>> = {
  '+': ['-'],
  '-': ['+'],
  '*': ['/'],
  '/': ['*'],
  '%': ['*'],
  '<': ['<=', '>='],
  '<=': ['<', '>'],
  '>': ['>=', '<='],
  '>=': ['>', '<'],
  '===': ['!=='],
  '!==': ['==='],
  '&&': ['||'],
  '||': ['&&'],
  '??': ['&&'],
  '+=': ['-='],
  '-=': ['+='],
  '??=': ['='],
  '||=': ['='],
};
const otherMethods = new Map(Object.entries({ min: 'max', max: 'min', some: 'every', every: 'some' }));
const shownLengthMax = 70;

/** Returns JavaScript with the mutants that begin in the chosen lines. Their ids count up from `firstId`. */
export function instrument(
  file: string,
  source: string,
  hasLine: (line: number) => boolean,
  firstId: number,
): { code: string; mutants: Mutant[] } {
  // Types become spaces, so all positions stay.
  const plain = stripTypeScriptTypes(source);
  const mutants: Mutant[] = [];
  const read = ({ start, end }: Node) => plain.slice(start, end);

  function rewrite(node: Node, parent: Node | undefined, runsLater: boolean): string {
    const isBody = /Function|ClassBody/.test(node.type);
    let code = '';
    let position = node.start;
    for (const child of listChildren(node)) {
      // The key and the value of a shorthand property are one text.
      if (child.start < position) continue;
      code += plain.slice(position, child.start) + rewrite(child, node, runsLater || isBody);
      position = child.end;
    }
    code += plain.slice(position, node.end);

    const replacements = runsLater ? listReplacements(node, parent!, read) : [];
    for (const replacement of replacements) {
      const line = plain.slice(0, node.start).split('\n').length;
      if (!hasLine(line)) break;

      const id = firstId + mutants.length;
      mutants.push({ id, file, line, change: `${shorten(read(node))} → ${shorten(replacement)}` });
      code = `(${switchName}(${id}) ? (${replacement}) : (${code}))`;
    }
    return code;
  }

  const code = rewrite(parseAst(plain) as unknown as Node, undefined, false);
  return { code, mutants: mutants.toSorted((a, b) => a.line - b.line) };
}

function listReplacements(node: Node, parent: Node, read: (node: Node) => string): string[] {
  const replacements = listOwnReplacements(node, read);

  if (parent.type === 'ExpressionStatement') replacements.push('undefined');
  if (parent.test === node && /^(If|Conditional)/.test(parent.type)) replacements.push('true', 'false');
  // Without this operand, the other one decides alone.
  if (parent.operator === '&&') replacements.push('true');
  if (parent.operator === '||') replacements.push('false');
  return replacements;
}

function listOwnReplacements(node: Node, read: (node: Node) => string): string[] {
  const readOperand = (operand: Node) =>
    /Identifier|Literal|Member|Call|Chain/.test(operand.type) ? read(operand) : `(${read(operand)})`;

  switch (node.type) {
    case 'AssignmentExpression':
    case 'BinaryExpression':
    case 'LogicalExpression':
      return (otherOperators[node.operator] ?? []).map(
        (operator) => `${readOperand(node.left)} ${operator} ${readOperand(node.right)}`,
      );
    case 'UnaryExpression':
      return ['!', '-'].includes(node.operator) ? [read(node.argument)] : [];
    case 'Literal':
      return typeof node.value === 'boolean' ? [String(!node.value)] : [];
    case 'CallExpression': {
      const method = node.callee.property;
      const other = method && otherMethods.get(method.name);
      // Brackets around a part of an optional chain would end the chain.
      if (!other || read(node.callee).includes('?.')) return [];
      return [read({ ...node, end: method.start }) + other + read({ ...node, start: method.end })];
    }
    default:
      return [];
  }
}

function listChildren(node: Node): Node[] {
  const children = Object.values(node)
    .flat()
    .filter((value) => typeof value?.type === 'string');
  return children.sort((a, b) => a.start - b.start || b.end - a.end);
}

function shorten(code: string): string {
  const characters = [...code.replaceAll(/\s+/g, ' ')];
  return characters.slice(0, shownLengthMax).join('') + (characters.length > shownLengthMax ? '…' : '');
}
