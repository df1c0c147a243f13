let currencies: ReadonlySet<string> | undefined;

/** A currency's sign or code, as the Unicode locale data knows it. */
export function isCurrency(sign: string): boolean {
  if (/^(?:\p{Lu}{1,3})?\p{Sc}$/u.test(sign)) return true;
  currencies ??= new Set(
    Intl.supportedValuesOf('currency').flatMap((code) => {
      const form = new Intl.NumberFormat('en', {
        style: 'currency',
        currency: code,
        currencyDisplay: 'narrowSymbol',
      });
      return [code, form.formatToParts(1).find((part) => part.type === 'currency')!.value];
    }),
  );
  return currencies.has(sign) || currencies.has(sign.replace(/\.$/, ''));
}
