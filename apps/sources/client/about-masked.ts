/** Every empty result has it, so it does not confirm a guess. */
export const aboutMasked =
  'Masked fields, such as session ids and tokens, are not searched. Their owner can allow one with --unmask FIELD.';
