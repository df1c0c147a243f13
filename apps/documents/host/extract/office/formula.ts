/** Office formulas (OMML) in linear notation, such as `(a+b)/2` and `x^2`. @see ECMA-376 part 1, 22.1 */
import { childOf, type Element, elementsOf, textOf } from '../markup.ts';

export function writeFormula(element: Element | undefined): string {
  if (element === undefined || element.name === 'w:del') return '';
  const part = (name: string, sign = '') => {
    const text = writeFormula(childOf(element, name));
    if (text === '') return '';
    const needsNoBrackets = /^([\p{L}\d.]+|\(.*\))$/u.test(text);
    return needsNoBrackets ? sign + text : `${sign}(${text})`;
  };
  const sign = (name: string, usual: string) =>
    childOf(element, `${element.name}Pr`, name)?.attributes['m:val'] ?? usual;
  const writeChildren = (name: string) =>
    elementsOf(element)
      .filter((element) => element.name === name)
      .map(writeFormula);
  const scripts = () => part('m:sub', '_') + part('m:sup', '^');
  switch (element.name) {
    case 'm:t':
    case 'w:t':
      return textOf(element);
    case 'm:f':
      return ` ${part('m:num')}/${part('m:den')} `;
    case 'm:sSup':
    case 'm:sSub':
    case 'm:sSubSup':
    case 'm:sPre':
      return `${part('m:e')}${scripts()} `;
    case 'm:limLow':
    case 'm:limUpp':
      return `${part('m:e')}${part('m:lim', element.name === 'm:limLow' ? '_' : '^')} `;
    case 'm:rad':
      return `√${part('m:deg', '^')}(${writeChildren('m:e')})`;
    case 'm:nary':
      return `${sign('m:chr', '∫')}${scripts()} ${writeChildren('m:e')}`;
    case 'm:d':
      return sign('m:begChr', '(') + writeChildren('m:e').join(sign('m:sepChr', '|')) + sign('m:endChr', ')');
    case 'm:func':
      return `${writeChildren('m:fName')} ${writeChildren('m:e')}`;
    case 'm:m':
      return writeChildren('m:mr').join('; ');
    case 'm:mr':
    case 'm:eqArr':
      return writeChildren('m:e').join(', ');
    default:
      return elementsOf(element).map(writeFormula).join('');
  }
}
