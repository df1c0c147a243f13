/** The functions that queries have besides DuckDB's own. */

/** By name. A macro may use those before it. */
export const macros: Readonly<Record<string, string>> = {
  /** The value of `name=value`, `name="a value"` or a JSON field. A dotted name leads into nested JSON. */
  field: String.raw`(t, n) AS coalesce(
    CASE WHEN contains(t, '{"') OR starts_with(t, '{') THEN coalesce(
      try(json_extract_string(t[instr(t, '{'):], '$."' || n || '"')),
      try(json_extract_string(t[instr(t, '{'):], '/' || replace(n, '.', '/'))))
    END,
    CASE WHEN contains(t, n || '=') THEN nullif(trim(regexp_extract(t,
      '(?:^|[^\w.-])' || regexp_escape(n) || '=("(?:[^"\\]|\\.)*"|''[^'']*''|[^\s,;&")\]]*)', 1), '"'''), '')
    END)`,
  /** The same as a number, without its unit. The first form needs no regular expression, and is several times faster. */
  num: String.raw`(t, n) AS coalesce(
    CASE WHEN NOT starts_with(t, '{') THEN
      TRY_CAST(string_split(string_split(t, ' ' || n || '=')[2], ' ')[1] AS DOUBLE)
    END,
    TRY_CAST(regexp_extract(field(t, n), '^[-+]?\d*\.?\d+(?:[eE][-+]?\d+)?') AS DOUBLE))`,
  /** The text with `N` for each number and id, so that equal statements can be grouped. */
  pattern: String.raw`(t) AS regexp_replace(t,
    '(?i)[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\d+(?:\.\d+)+|\b(?:0x)?[a-f]*\d[\da-f]*\b|\d+', 'N', 'g')`,
  /** Equals `quantile_disc` over rows in which each value stands `w` times. */
  weighted_quantile: `(v, w, q) AS struct_extract(list_reduce(
    list_sort(list({'item': v, 'total': w::DOUBLE}) FILTER (v IS NOT NULL AND w > 0)),
    lambda below, above: CASE
      WHEN below['total'] >= q * sum(w) FILTER (v IS NOT NULL AND w > 0) THEN below
      ELSE {'item': above['item'], 'total': below['total'] + above['total']}
    END), 'item')`,
};
