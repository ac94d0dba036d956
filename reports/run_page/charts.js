// One Chart.js chart per time series of the run, with the faults as labelled bands.
/* global Chart, make, plain, groupBy, section */
/* exported chartsSection */

const seriesTitles = new Map([
  ["acknowledged", "Acknowledged records per second"],
  ["produce latency ms", "Produce latency (max, ms)"],
  ["lag", "Consumer lag (records)"],
  ["client errors", "Client errors per second"],
  ["under-replicated", "Under-replicated partitions"],
  ["without leader", "Partitions without a leader"],
  ["rebalancing", "Groups rebalancing"],
]);
const seriesColors = ["#3b82d0", "#2f9160", "#8e62c0", "#cc5a7c", "#1fa2ad", "#8a929b"];
const bandLabelRows = 2;
const bandLabelHeight = 14;

function themeColor(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

// A label takes the first row in which it overlaps no other. If none is free, only the tooltip names the fault.
function drawFaultBands({ctx, chartArea, scales, width}, faults) {
  const rowEnds = Array(bandLabelRows).fill(0);
  const bands = new Path2D();
  ctx.save();
  ctx.font = "11px system-ui, sans-serif";
  ctx.fillStyle = themeColor("warning");
  for (const fault of faults.filter(one => one.end >= scales.x.min && one.begin <= scales.x.max)) {
    const left = Math.max(chartArea.left, scales.x.getPixelForValue(fault.begin));
    const right = Math.min(chartArea.right, scales.x.getPixelForValue(fault.end));
    bands.rect(left, chartArea.top, Math.max(2, right - left), chartArea.height);
    const label = plain(fault.name).replace(/^(.{24}).{2,}$/u, "$1\u2026");
    const labelWidth = ctx.measureText(label).width + 6;
    const x = left + labelWidth > width ? left - labelWidth : left;
    const row = rowEnds.findIndex(end => end <= x);
    if (row < 0) continue;
    rowEnds[row] = x + labelWidth;
    ctx.fillText(label, x + 3, chartArea.top - 4 - row * bandLabelHeight);
    ctx.fillRect(left, chartArea.top - (row + 1) * bandLabelHeight, 1, bandLabelHeight);
  }
  ctx.globalAlpha = 0.18;
  ctx.fillStyle = themeColor("injected");
  ctx.fill(bands);
  ctx.restore();
}

// Each value covers one step, so the last is repeated to close its step. A series omits its trailing zeros.
function seriesPoints(series, steps) {
  return Array.from({length: steps + 1}, (_, index) => ({x: series.begin_s + index * series.step_s, y: series.points[Math.min(index, steps - 1)] ?? 0}));
}

function chartConfig(group, end, faults) {
  const {begin_s: begin, step_s: step} = group[0];
  const steps = Math.max(1, Math.ceil((end - begin) / step - 1e-6));
  const axis = ticks => ({type: "linear", grid: {color: () => themeColor("line")}, ticks: {color: () => themeColor("soft"), ...ticks}});
  const activeFaults = time => faults.filter(fault => fault.begin < time + step && fault.end >= time).slice(0, 5);
  const callbacks = {
    title: ([item]) => `${item.parsed.x.toFixed(1)} s to ${(item.parsed.x + step).toFixed(1)} s`,
    footer: ([item]) => activeFaults(item.parsed.x).map(fault => plain(`${fault.name}: ${fault.text}`)),
  };
  const datasets = group.map((series, index) => {
    const color = seriesColors[index % seriesColors.length];
    return {label: plain(series.of || series.name), data: seriesPoints(series, steps), borderColor: color, backgroundColor: color,
      borderWidth: 2, pointRadius: 0, stepped: true};
  });
  return {
    type: "line",
    data: {datasets},
    plugins: [{id: "faultBands", beforeDatasetsDraw: chart => drawFaultBands(chart, faults)}],
    options: {
      animation: false, maintainAspectRatio: false, locale: "en", color: () => themeColor("soft"),
      layout: {padding: {top: faults.length ? bandLabelRows * bandLabelHeight + 2 : 0}},
      interaction: {mode: "index", intersect: false},
      scales: {
        x: {...axis({callback: value => `${Number(value.toFixed(3))} s`, includeBounds: false, maxRotation: 0}), min: begin, max: end},
        y: {...axis({precision: 0, maxTicksLimit: 6}), beginAtZero: true, grace: "5%"},
      },
      plugins: {legend: {display: Boolean(group[0].of), position: "bottom", labels: {boxWidth: 12}}, tooltip: {callbacks}},
    },
  };
}

// Sampling ends with the workloads, before the final read. A run that stopped earlier was sampled up to its end.
function samplingEnd(run) {
  const lastValue = Math.max(...run.series.map(series => series.begin_s + series.points.length * series.step_s));
  const lastOutage = run.impact.outages.reduce((max, outage) => Math.max(max, outage.end_s), 0);
  return run.impact.complete ? Math.min(run.virtual_s, Math.max(lastValue, lastOutage)) : run.virtual_s;
}

function chartsSection(run, faults) {
  if (!run.series.length) return "";
  const rank = ([series]) => [...seriesTitles.keys(), series.name].indexOf(series.name);
  const cards = groupBy(run.series, series => series.name).sort((a, b) => rank(a) - rank(b)).map(group => {
    const title = seriesTitles.get(group[0].name) ?? group[0].name;
    const canvas = make("canvas", {role: "img", "aria-label": title});
    // Deferred, because Chart.js takes its size from the document.
    document.addEventListener("DOMContentLoaded", () => {
      const chart = new Chart(canvas, chartConfig(group, samplingEnd(run), faults));
      matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => chart.update());
    });
    return make("div", {class: "card"}, make("h3", {}, title), make("div", {class: "plot"}, canvas));
  });
  cards[0].classList.toggle("wide", cards.length % 2 === 1);
  const note = `Each step is the rate or the maximum over ${run.series[0].step_s} s; the last may be partial. Shaded bands are faults.`;
  return section("charts", "Charts", make("p", {class: "soft"}, note), make("div", {class: "panels"}, ...cards));
}
