// Number and time formats of the doctor's page.
/* global duration */
/* exported quantity, percentage, recordRate, byteCount, byteRate, timeSpan, utcTime */

function quantity(value) {
  return value.toLocaleString("en", Math.abs(value) < 100 ? {maximumSignificantDigits: 3} : {maximumFractionDigits: 0});
}

function percentage(share) {
  return `${quantity(100 * share)}%`;
}

function recordRate(value) {
  return `${quantity(value)} records/s`;
}

// Decimal units, as in the text of the findings.
function byteCount(value) {
  const power = [1, 2, 3, 4, 5].filter(one => Math.abs(value) >= 0.9995 * 1000 ** one).length;
  return `${quantity(value / 1000 ** power)} ${["B", "kB", "MB", "GB", "TB", "PB"][power]}`;
}

function byteRate(value) {
  return `${byteCount(value)}/s`;
}

function timeSpan(seconds) {
  const [length, unit] = [[86400, "days"], [3600, "h"], [60, "min"]].find(([one]) => seconds >= 2 * one) ?? [];
  return unit ? `${quantity(Math.round(10 * seconds / length) / 10)} ${unit}` : duration(seconds);
}

// Returns "2026-01-31 23:59:59".
function utcTime(milliseconds) {
  const date = new Date(milliseconds);
  return Number.isNaN(date.getTime()) ? "unknown time" : date.toISOString().replace("T", " ").slice(0, -5);
}
