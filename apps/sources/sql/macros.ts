/** The functions that queries have besides DuckDB's own. */

const durationPart = String.raw`(\d*\.?\d+) ?(ns|[uµμ]s|ms|sec|s|min|m|h|d) ?`;
const size = String.raw`'(?i)^(\d*\.?\d+) ?(?:([kmgtp])(i?b?)|b|bytes)?$'`;

/** A macro of a value, or of a text and the name of its field. `body` reads the value as `trimmed`. */
function ofValueOrField(body: string): string {
  const apply = (value: string) => `list_transform([trim(${value})], lambda trimmed: ${body})[1]`;
  // `field` would end at the comma of `1,200ms`.
  const whole = String.raw`CASE WHEN NOT regexp_matches(line_text, '\b' || regexp_escape(key_name) || '=\d+,\d') THEN field(line_text, key_name) END`;
  return `(raw_value) AS ${apply('raw_value::VARCHAR')}, (line_text, key_name) AS ${apply(whole)}`;
}

/** The SQL macros, by name. A macro may use the macros before it. */
export const macros: Readonly<Record<string, string>> = {
  /** The value of `name=value`, `name="a value"` or a JSON field. A dotted name leads into nested JSON. */
  field: String.raw`(line_text, key_name) AS coalesce(
    CASE WHEN contains(line_text, '{"') OR starts_with(line_text, '{') THEN coalesce(
      try(json_extract_string(line_text[instr(line_text, '{'):], '$."' || key_name || '"')),
      try(json_extract_string(line_text[instr(line_text, '{'):], '/' || replace(key_name, '.', '/'))))
    END,
    CASE WHEN contains(line_text, key_name || '=') THEN nullif(trim(regexp_extract(line_text,
      '(?:^|[^\w.-])' || regexp_escape(key_name) || '=("(?:[^"\\]|\\.)*"|''[^'']*''|[^\s,;&")\]]*)', 1), '"'''), '')
    END)`,
  /** The same as a number, without its unit. The first form needs no regular expression, and is several times faster. */
  num: String.raw`(line_text, key_name) AS coalesce(
    CASE WHEN NOT starts_with(line_text, '{') THEN
      TRY_CAST(string_split(string_split(line_text, ' ' || key_name || '=')[2], ' ')[1] AS DOUBLE)
    END,
    TRY_CAST(regexp_extract(field(line_text, key_name), '^[-+]?\d*\.?\d+(?:[eE][-+]?\d+)?') AS DOUBLE))`,
  /** A duration such as `850µs` or `1m30s`. It is null without a unit. */
  seconds:
    ofValueOrField(`CASE WHEN regexp_full_match(trimmed, '(?:${durationPart})+') THEN list_sum(list_transform(
    regexp_extract_all(trimmed, '${durationPart}'),
    lambda part: regexp_extract(part, '${durationPart}', 1)::DOUBLE * CASE regexp_extract(part, '${durationPart}', 2)
      WHEN 'ns' THEN 1 WHEN 'ms' THEN 1e6 WHEN 's' THEN 1e9 WHEN 'sec' THEN 1e9 WHEN 'm' THEN 6e10 WHEN 'min' THEN 6e10
      WHEN 'h' THEN 36e11 WHEN 'd' THEN 864e11 ELSE 1e3 END)) / 1e9 END`),
  /** A size. As in coreutils, `2KB` is 2,000 bytes, and both `2KiB` and `2K` are 2,048. */
  bytes: ofValueOrField(`TRY_CAST(regexp_extract(trimmed, ${size}, 1) AS DOUBLE) * pow(
    CASE lower(regexp_extract(trimmed, ${size}, 3)) WHEN 'b' THEN 1000 ELSE 1024 END,
    instr(' kmgtp', lower(regexp_extract(trimmed, ${size}, 2))) - 1)`),
  /** The text with `N` for each number and id, so that equal statements can be grouped. */
  pattern: String.raw`(line_text) AS regexp_replace(line_text,
    '(?i)[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\d+(?:\.\d+)+|\b(?:0x)?[a-f]*\d[\da-f]*\b|\d+', 'N', 'g')`,
  /** Equals `quantile_disc` over rows in which each value stands `weight` times. */
  weighted_quantile: `(measured, weight, quantile_rank) AS struct_extract(list_reduce(
    list_sort(list({'item': measured, 'total': weight::DOUBLE}) FILTER (measured IS NOT NULL AND weight > 0)),
    lambda below, above: CASE
      WHEN below['total'] >= quantile_rank * sum(weight) FILTER (measured IS NOT NULL AND weight > 0) THEN below
      ELSE {'item': above['item'], 'total': below['total'] + above['total']}
    END), 'item')`,
};
