/** Line icons on a 24 px grid, and buttons that show one. */
import { useState } from 'preact/hooks';
import { span, tag } from './tags.ts';

const paths = {
  logo: 'M12 3a2.5 2.5 0 1 0 .01 0M5 15.5a2.5 2.5 0 1 0 .01 0M19 15.5a2.5 2.5 0 1 0 .01 0M10.7 7.8l-4.4 8M13.3 7.8l4.4 8M7.5 18h9',
  overview: 'M4 4h7v9H4zM14 4h6v5h-6zM14 12h6v8h-6zM4 16h7v4H4z',
  runs: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM10 8.5l5.5 3.5-5.5 3.5z',
  agents: 'M5 8h14v11H5zM12 8V4.5M9.5 12.5v2M14.5 12.5v2M2.5 12v3M21.5 12v3',
  timeline: 'M2.5 12h4l3-7.5 5 15 3-7.5h4',
  costs: 'M4 4v16h16M8.5 16v-4M13 16V7M17.5 16v-6',
  plus: 'M12 5v14M5 12h14',
  close: 'M6 6l12 12M18 6 6 18',
  menu: 'M4 5h16v14H4zM9 5v14',
  clock: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM12 7v5l3 2',
  search: 'M11 4a7 7 0 1 0 .01 0M16 16l4.5 4.5',
  folder: 'M3 6h6l2 2.5h10V19H3z',
  file: 'M6 3h8l4 4v14H6zM14 3v4h4M9 12h6M9 16h6',
  inbox: 'M3 13l3-8h12l3 8v6H3zM3 13h5l1.5 3h5l1.5-3h5',
  pencil: 'M4 20l1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5',
  pin: 'M9 4h6l-1 6 3.5 4h-11L10 10zM12 14v7',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5',
  copy: 'M9 9h11v11H9zM15 5V4H4v11h1',
  check: 'M5 12.5l4.5 4.5L19 7.5',
  again: 'M20 12a8 8 0 1 1-2.5-5.8L20 8.5M20 4v4.5h-4.5',
  good: 'M7 11v9H3.5v-9zM7 11l4-7.5c2 0 3 1.5 2.5 3.5L13 9.5h5.5a2 2 0 0 1 2 2.4l-1.3 6.5a2 2 0 0 1-2 1.6H7',
  bad: 'M17 13V4h3.5v9zM17 13l-4 7.5c-2 0-3-1.5-2.5-3.5l.5-2.5H5.5a2 2 0 0 1-2-2.4l1.3-6.5a2 2 0 0 1 2-1.6H17',
  up: 'M12 19V5M6 11l6-6 6 6',
  down: 'M12 5v14M6 13l6 6 6-6',
  left: 'M14.5 6l-6 6 6 6',
  right: 'M9.5 6l6 6-6 6',
  stop: 'M8 8h8v8H8zM10 10h4v4h-4zM12 10v4',
  download: 'M12 4v11M7.5 10.5 12 15l4.5-4.5M5 19.5h14',
  lock: 'M5.5 11h13v9h-13zM8.5 11V7.5a3.5 3.5 0 0 1 7 0V11',
  warning: 'M12 4l9.5 16h-19zM12 10v4.5M12 17.2v.1',
  machine: 'M4 5h16v11H4zM2.5 19.5h19',
  spark: 'M12 3l2.2 6.8L21 12l-6.8 2.2L12 21l-2.2-6.8L3 12l6.8-2.2z',
  tool: 'M14.5 4a5.5 5.5 0 0 0-5 7.5L3.5 17.5l3 3 6-6A5.5 5.5 0 0 0 20 8.5L16.5 12 12.5 8 16 4.2z',
  theme: 'M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5z',
  leave: 'M10 4H5v16h5M10 12h10M16 8l4 4-4 4',
};
export type IconName = keyof typeof paths;

export const icon = (name: IconName) =>
  tag('svg')({ class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': true }, tag('path')({ d: paths[name] }));

/** `words` are its tooltip and its accessible name. */
export const iconButton = (
  name: IconName,
  words: string,
  onClick: () => void,
  more: Record<string, unknown> = {},
) =>
  tag('button')(
    { type: 'button', class: 'tool', title: words, 'aria-label': words, onClick, ...more },
    icon(name),
  );

export const labelledButton = (
  name: IconName,
  words: string,
  onClick: () => void,
  more: Record<string, unknown> = {},
) => tag('button')({ type: 'button', class: 'tool', onClick, ...more }, icon(name), span('', words));

interface CopyProps {
  readonly text: string;
  /** The same with its formatting. */
  readonly html?: () => string;
  readonly words?: string;
}

export function CopyButton({ text, html, words = 'Copy' }: CopyProps) {
  const [isCopied, setCopied] = useState(false);
  function confirm(): void {
    setCopied(true);
    setTimeout(setCopied, 1_500, false);
  }
  function copy(): void {
    if (navigator.clipboard !== undefined && html === undefined) {
      return void navigator.clipboard.writeText(text).then(confirm);
    }
    // Over plain HTTP from another machine, a browser has no clipboard API.
    const fill = (event: ClipboardEvent) => {
      event.clipboardData?.setData('text/plain', text);
      if (html !== undefined) event.clipboardData?.setData('text/html', html());
      event.preventDefault();
    };
    document.addEventListener('copy', fill, { once: true });
    if (document.execCommand('copy')) confirm();
  }
  const iconName = isCopied ? 'check' : 'copy';
  const buttonLabel = isCopied ? 'Copied' : words;
  return iconButton(iconName, buttonLabel, copy);
}
