/** Formats numbers, sizes, durations and times. An unknown value is shown as a dash. */

type Maybe = number | null | undefined;

const UNKNOWN = '–';
const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat('en-US', {
  notation: 'compact',
  maximumSignificantDigits: 3,
});
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const DURATION_UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
] as const;

function known(format: (value: number) => string): (value: Maybe) => string {
  return (value) => (typeof value === 'number' && Number.isFinite(value) ? format(value) : UNKNOWN);
}

/** 1,234,567 */
export const formatCount = known(whole.format);

/** 1.23M */
export const formatCompact = known(compact.format);

/** 1.23K/s */
export const formatRate = known((value) => `${compact.format(Math.round(value * 100) / 100)}/s`);

/** 1.5 MiB */
export const formatBytes = known((bytes) => {
  const power = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), BYTE_UNITS.length - 1);
  return `${short.format(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
});

/** 250 ms, 1.5 min */
export const formatDuration = known((ms) => {
  const [size, unit] = DURATION_UNITS.find(([each]) => Math.abs(ms) >= each) ?? [1, 'ms'];
  return `${short.format(ms / size)} ${unit}`;
});

/** 2026-01-31 14:05:09.250, in the browser's time zone. */
export const formatTime = known((ms) => {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  // A producer may set any timestamp.
  if (ms < 0 || Number.isNaN(local.getTime())) return ms < 0 ? UNKNOWN : String(ms);
  return local.toISOString().replace('T', ' ').slice(0, -1);
});

/** "in 5 s", or "2 min ago" */
export const formatFromNow = known((ms) => {
  const aheadMs = Math.round((ms - Date.now()) / 1_000) * 1_000;
  if (aheadMs === 0) return 'now';
  return aheadMs > 0 ? `in ${formatDuration(aheadMs)}` : `${formatDuration(-aheadMs)} ago`;
});

/** "1 message", or "2,000 messages" */
export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}
