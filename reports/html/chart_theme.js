// Chart.js settings that all pages share. Colours come from the style sheet, so charts follow the light or dark theme.
/* global Chart, make */
/* exported themedAxis, drawChart, chartCanvas */

function themeColor(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

function themedAxis(type, ticks = {}) {
  return {type, grid: {color: () => themeColor("line")}, ticks: {color: () => themeColor("soft"), ...ticks}};
}

function chartCanvas(label) {
  return make("canvas", {role: "img", "aria-label": label});
}

// The canvas must be in the document, because Chart.js takes its size from the parent.
function drawChart(canvas, config) {
  return new Chart(canvas, {...config, options: {animation: false, maintainAspectRatio: false, locale: "en", color: () => themeColor("soft"), ...config.options}});
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => Object.values(Chart.instances).forEach(chart => chart.update()));
