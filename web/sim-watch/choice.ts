/** A drop-down list with a label. */
import { h } from 'preact';

export function Choice(props: {
  label: string;
  options: readonly string[];
  at: number;
  onPick(at: number): void;
}) {
  const onChange = ({ currentTarget }: Event) =>
    props.onPick((currentTarget as HTMLSelectElement).selectedIndex);
  const options = props.options.map((words, value) => h('option', { value }, words));
  return h('label', null, `${props.label} `, h('select', { value: props.at, onChange }, options));
}
