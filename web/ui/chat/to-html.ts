/** Turns as they are shown, without their controls, for pasting into a mail or a document. */
export function toHtml(shown: Element): string {
  const copy = shown.cloneNode(true) as Element;
  for (const control of copy.querySelectorAll('.actions, .steps, .on-hover, .inline-form, svg')) {
    control.remove();
  }
  for (const cite of copy.querySelectorAll('.cite')) cite.replaceWith(`[${cite.textContent}] `);
  for (const button of copy.querySelectorAll('button')) {
    button.replaceWith([...button.childNodes].map(({ textContent }) => textContent).join(' '));
  }
  return copy.innerHTML;
}
