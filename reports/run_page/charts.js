// The time series of the run.
/* global make, section, seriesPanels, sourceNote */
/* exported chartsSection */

// Sampling ends with the workloads, before the final read. A run that stopped earlier was sampled up to its end.
function samplingEnd(run) {
  const lastValue = Math.max(...run.series.map(series => series.begin_s + series.points.length * series.step_s));
  const lastOutage = run.impact.outages.reduce((max, outage) => Math.max(max, outage.end_s), 0);
  return run.impact.complete ? Math.min(run.virtual_s, Math.max(lastValue, lastOutage)) : run.virtual_s;
}

function chartsSection(run, faults) {
  if (!run.series.length) return "";
  const {panels, draw} = seriesPanels(run.series, samplingEnd(run), faults);
  document.addEventListener("DOMContentLoaded", draw);
  const note = `Each step is the rate or the maximum over ${run.series[0].step_s} s; the last may be partial. Shaded bands are faults.`;
  return section("charts", "Charts", make("p", {class: "soft"}, note), sourceNote(run.impact, "All charts but the link lag"), panels);
}
