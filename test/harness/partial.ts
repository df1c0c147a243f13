/** Stands in for a large component or record, with only the members that the code under test reads. */
export function partial<Whole>(members: object): Whole {
  return members as Whole;
}
