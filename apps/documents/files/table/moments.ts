/** Recognizes numbers that encode dates: spreadsheet serial days, Unix seconds or milliseconds, and years. */
const dayMs = 86_400_000;
/** The range of years in which a number is plausible as a timestamp. A heuristic. */
const firstMs = Date.UTC(2000);
const lastMs = Date.UTC(2050);
/** The earliest plausible timestamps for a date column and for a column of birth dates. */
const earliestMs = Date.UTC(1990);
const earliestBirthMs = Date.UTC(1920);

/** A numeric time format: its unit and its epoch. */
export interface MomentUnit {
  readonly ms: number;
  /** The epoch, in Unix ms. */
  readonly zero: number;
}

/** Spreadsheets count days from the last of 1899, programs seconds or milliseconds from 1970. */
const momentUnits: readonly MomentUnit[] = [
  { ms: dayMs, zero: -25_569 * dayMs },
  { ms: 1000, zero: 0 },
  { ms: 1, zero: 0 },
];
/** Days since 1970, as R and Python write them. Only the column name distinguishes these from other numbers. */
const daysSince1970: MomentUnit = { ms: dayMs, zero: 0 };

export function momentIn({ ms, zero }: MomentUnit, value: number): number {
  return Math.round((value * ms + zero) / 1000) * 1000;
}

/** Matches column names that suggest dates, such as `order_date`, `createdAt` or `geboren`. */
const dayName =
  /(?:^|[\s_.-])(?:dates?|datetime|timestamp|day|when|at|on|born|birth(?:day|date)|created|updated|datum|geburtstag|geboren|fecha|jour|giorno|dato|dia)(?:$|[\s_.-])/i;
const timeName = /(?:^|[\s_.-])(?:ts|time|zeit|hora|heure)(?:$|[\s_.-])/i;

/** The unit of a numeric timestamp column. The column name or a hint from the requester must mark it as a date. */
export function momentUnitOf(
  name: string,
  probe: readonly string[],
  isTold: boolean,
): MomentUnit | undefined {
  const plain = name.replace(/(\p{Ll})(\p{Lu})/gu, '$1 $2');
  const values = probe.map(Number);
  return [...momentUnits, daysSince1970].find((unit) => {
    const { ms, zero } = unit;
    const isNamed = isTold || dayName.test(plain) || (ms < dayMs && timeName.test(plain));
    const isBirth = unit !== daysSince1970 && /born|birth|geb/i.test(name);
    const earliestDateMs = isBirth ? earliestBirthMs : earliestMs;
    const least = ms < dayMs ? firstMs : earliestDateMs;
    return isNamed && values.every((value) => value * ms + zero >= least && value * ms + zero < lastMs);
  });
}

/** Returns the time unit if all values are plausible timestamps: consecutive days, or whole seconds or milliseconds. */
export function unitBehind(values: readonly number[]): MomentUnit | undefined {
  if (values.length < 5) return undefined;
  return momentUnits.find(({ ms, zero }) =>
    values.every((value, at) => {
      const moment = value * ms + zero;
      const isNext = at === 0 || ms < dayMs || Math.abs(value - values[at - 1]!) <= 31;
      const isInRange = moment >= firstMs && moment < lastMs;
      return (ms === dayMs || Number.isInteger(value)) && isInRange && isNext;
    }),
  );
}

/** Whole numbers of four digits in a column that is called a year. */
export function areYears(name: string, probe: readonly string[]): boolean {
  return yearName.test(name) && probe.every((cell) => /^\s*(1[89]|20)\d\d\s*$/.test(cell));
}

const yearName = /(?:^|[\s_.-])(?:year|jahr|année|annee|anno|año|ano|rok|год)(?:$|[\s_.-])/i;

/**
 * Whether the cells are year-month numbers such as `202403`. Other six-digit numbers would have more than twelve
 * endings.
 */
export function areMonths(probe: readonly string[]): boolean {
  return probe.length >= 4 && probe.every((cell) => /^\s*(1[89]|20)\d\d(0[1-9]|1[0-2])\s*$/.test(cell));
}

/**
 * Whether the cells are codes such as `9783161484100`: all equally long, with 12 to 15 digits, and not Unix
 * milliseconds.
 */
export function areCodes(cells: readonly string[]): boolean {
  const [first = ''] = cells;
  const isLong = cells.every((cell) => /^\d{12,15}$/.test(cell) && cell.length === first.length);
  return isLong && cells.length > 1 && unitBehind(cells.map(Number)) === undefined;
}
