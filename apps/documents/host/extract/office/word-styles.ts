/** The styles and list definitions of a .docx file. @see ECMA-376 part 1, 17.7 and 17.9 */
import { childOf, type Element, findAll } from '../markup.ts';
import { type ListLevel, Numbering } from './numbering.ts';
import { isTrue } from './package.ts';

const inheritanceMax = 20;

export const valueAt = (parent: Element | undefined, ...path: readonly string[]) =>
  childOf(parent, ...path)?.attributes['w:val'];

/** A property such as `<w:vanish/>` is on unless its value says otherwise. */
export const isOn = (property: Element | undefined) =>
  property !== undefined && isTrue(property.attributes['w:val'] ?? 'on');

export class WordStyles {
  readonly #styles: ReadonlyMap<string | undefined, Element>;
  readonly #lists: ReadonlyMap<string | undefined, Element>;
  readonly #definitions: ReadonlyMap<string | undefined, Element>;
  readonly #numbering = new Numbering();
  readonly #restarted = new Set<Element>();

  constructor(styles: Element, numbering: Element) {
    const index = (root: Element, name: string, key: string) =>
      new Map(findAll(root, name).map((element) => [element.attributes[key], element]));
    this.#styles = index(styles, 'w:style', 'w:styleId');
    this.#lists = index(numbering, 'w:num', 'w:numId');
    this.#definitions = index(numbering, 'w:abstractNum', 'w:abstractNumId');
  }

  /** A property of a style or of the styles that it is based on. */
  find(id: string | undefined, ...path: readonly string[]): Element | undefined {
    for (let style = this.#styles.get(id), step = 0; style !== undefined && step < inheritanceMax; step++) {
      const found = childOf(style, ...path);
      if (found !== undefined) return found;
      style = this.#styles.get(valueAt(style, 'w:basedOn'));
    }
    return undefined;
  }

  /** The title has level 1, and "heading 1" has level 2. Style ids depend on the language, but names do not. */
  headingLevel(properties: Element | undefined): number | undefined {
    const id = valueAt(properties, 'w:pStyle');
    const name = valueAt(this.#styles.get(id), 'w:name') ?? id ?? '';
    if (/^title$/i.test(name)) return 1;
    const outline = valueAt(childOf(properties, 'w:outlineLvl') ?? this.find(id, 'w:pPr', 'w:outlineLvl'));
    const level = Number(/^heading ?(\d)$/i.exec(name)?.[1] ?? Number(outline) + 1);
    return level < 10 ? level + 1 : undefined;
  }

  /** Counts a paragraph, and returns its number or bullet. */
  nextMarker(properties: Element | undefined): string {
    const style = valueAt(properties, 'w:pStyle');
    const setting = (name: string) =>
      valueAt(childOf(properties, 'w:numPr', name) ?? this.find(style, 'w:pPr', 'w:numPr', name));
    const list = this.#lists.get(setting('w:numId'));
    if (list === undefined) return '';
    const definitionOf = (element: Element | undefined) =>
      this.#definitions.get(valueAt(element, 'w:abstractNumId'));
    const link = valueAt(definitionOf(list), 'w:numStyleLink');
    const definition = definitionOf(
      this.#lists.get(valueAt(this.find(link, 'w:pPr', 'w:numPr', 'w:numId'))) ?? list,
    );
    const overrides = findAll(list, 'w:lvlOverride');
    const depthOf = (element: Element | undefined) => Number(element?.attributes['w:ilvl'] ?? 0);
    const given = [...findAll(definition, 'w:lvl'), ...findAll(list, 'w:lvl')].filter(
      (element) => depthOf(element) < 9,
    );
    const levels: ListLevel[] = [];
    for (const level of given) {
      const override = overrides.find((element) => depthOf(element) === depthOf(level));
      levels[depthOf(level)] = {
        format: valueAt(findAll(level, 'w:numFmt').at(-1)) ?? 'decimal',
        template: valueAt(level, 'w:lvlText') ?? '',
        start: Number(valueAt(override, 'w:startOverride') ?? valueAt(level, 'w:start') ?? 0),
        isLegal: isOn(childOf(level, 'w:isLgl')),
      };
    }
    const styled =
      style === undefined ? undefined : given.find((element) => valueAt(element, 'w:pStyle') === style);
    const depth = Number(setting('w:ilvl') ?? depthOf(styled));
    // Lists with one definition share their count. An override restarts it, once.
    const override = overrides.find(
      (element) => depthOf(element) === depth && childOf(element, 'w:startOverride'),
    );
    const restart =
      override === undefined || this.#restarted.has(override) ? undefined : levels[depth]?.start;
    if (override !== undefined) this.#restarted.add(override);
    return this.#numbering.next(definition, levels, depth, restart);
  }
}
