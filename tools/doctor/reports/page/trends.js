// Charts of the observed window, with the findings as bands. A missing sample is a gap in its line, never a zero.
/* global make, plain, section, themedAxis, chartCanvas, drawChart, drawFaultBands, seriesColors, bandLabelRows, bandLabelHeight */
/* global quantity, percentage, byteCount, byteRate, timeSpan, utcTime, findingTitle */
/* exported trendsSection */

const trendFormats = {bytes: byteCount, bytes_per_second: byteRate, seconds: timeSpan, count: quantity, ratio: percentage};

// Chart.js would choose round numbers of milliseconds, which are not round times of day.
function roundTimeTicks(axis) {
  const steps = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600].map(seconds => 1000 * seconds);
  const span = axis.max - axis.min;
  const count = Math.max(2, Math.floor(axis.chart.width / 90));
  const step = steps.find(one => span <= count * one) ?? 86400e3 * Math.ceil(span / count / 86400e3);
  const first = Math.ceil(axis.min / step);
  axis.ticks = Array.from({length: Math.floor(axis.max / step) - first + 1}, (_, index) => ({value: (first + index) * step}));
}

function trendConfig(chart, times, bands, colorOf) {
  const format = trendFormats[chart.unit];
  const clockTime = time => utcTime(time).slice(...(times.at(-1) - times[0] > 86400e3 ? [5, 16] : [11]));
  const datasets = chart.lines.map(({name, points}, index) => ({
    label: plain(name).replace(/^(.{32}).{2,}$/u, "$1\u2026"), data: points.map((y, step) => ({x: times[step], y})),
    borderColor: colorOf(name, index), backgroundColor: colorOf(name, index), borderWidth: 2,
    pointRadius: points.map((_, step) => (points[step - 1] ?? points[step + 1] ?? null) === null ? 2 : 0),
  }));
  return {
    type: "line",
    data: {datasets},
    plugins: [{id: "findingBands", beforeDatasetsDraw: drawn => drawFaultBands(drawn, bands)}],
    options: {
      layout: {padding: {top: bands.length ? bandLabelRows * bandLabelHeight + 2 : 0}},
      interaction: {mode: "index", intersect: false},
      scales: {
        x: {...themedAxis("linear", {callback: clockTime, maxRotation: 0}), min: times[0], max: times.at(-1), afterBuildTicks: roundTimeTicks},
        y: {...themedAxis("linear", {callback: format, maxTicksLimit: 5, ...(chart.unit === "count" && {precision: 0})}), min: 0, grace: "5%"},
      },
      plugins: {
        legend: {position: "bottom", labels: {boxWidth: 12}},
        tooltip: {callbacks: {title: ([item]) => item ? `${utcTime(item.parsed.x)} UTC` : "",
          label: item => `${item.dataset.label}: ${item.parsed.y === null ? "no data" : format(item.parsed.y)}`}},
      },
    },
  };
}

function trendsSection({times_ms: times, charts}, findings) {
  if (!charts.length) return "";
  const bands = findings.filter(one => one.symptom_of === null && one.since_ms !== null).slice(0, 4)
    .map(one => ({name: findingTitle(one), begin: one.since_ms, end: one.until_ms ?? times.at(-1)}));
  // A node has one colour in all charts, if there are enough colours.
  const nodes = [...new Set(charts.filter(chart => chart.by_node).flatMap(chart => chart.lines.map(line => line.name)))];
  const canvases = charts.map(chart => chartCanvas(chart.title));
  document.addEventListener("DOMContentLoaded", () => charts.forEach((chart, index) => drawChart(canvases[index], trendConfig(chart, times, bands,
    (name, line) => seriesColors[chart.by_node && nodes.length <= seriesColors.length ? nodes.indexOf(name) : line]))));
  return section("trends", "Observed window", make("div", {class: "panels"}, ...charts.map((chart, index) => make("div", {class: "card"},
    make("h3", {}, chart.title, chart.total > chart.lines.length ? make("span", {class: "soft"}, ` (${chart.kept} ${chart.lines.length} of ${chart.total})`) : ""),
    make("div", {class: "plot"}, canvases[index])))));
}
