/** The fields of a value of any type, such as a caught error or a peer's JSON. `null` and `undefined` have none. */
export function fieldsOf(value: unknown): Readonly<Record<PropertyKey, unknown>> {
  return Object(value);
}

/** The `facts` of an `AmpError`, or of anything else that was thrown. */
export function factsOf(error: unknown): Readonly<Record<PropertyKey, unknown>> {
  return fieldsOf(fieldsOf(error).facts);
}
