// Heat maps of load and lag, with one cell per partition.
/* global make, plain, integer, counted, byteCount, timeSpan, groupBy, section, recordRate, byteRate */
/* exported loadSection, lagSection */

const heatRowsPerBatch = 12;
const heatLevels = 5;

// A scale is the upper bounds of all levels but the last.
function linearScale(max) {
  return Array.from({length: heatLevels - 1}, (_, index) => max * (index + 1) / heatLevels);
}

// Powers of ten. The floor keeps the small lag of a healthy group pale.
function decadeScale(max) {
  const top = Math.max(heatLevels - 1, Math.floor(Math.log10(Math.max(max, 1))));
  return Array.from({length: heatLevels - 1}, (_, index) => 10 ** (top - heatLevels + 2 + index));
}

function heatClass(value, scale) {
  if (value === null) return "heat-unknown";
  return `heat-${value <= 0 ? 0 : 1 + scale.filter(bound => value >= bound).length}`;
}

function heatKey(scale, format) {
  const entry = (name, text) => make("span", {}, make("i", {class: name}), text);
  const bounds = scale[0] > 0 ? scale : [];
  return make("p", {class: "key soft"}, entry("heat-0", "0"),
    ...bounds.map((bound, index) => entry(`heat-${index + 1}`, `< ${format(bound)}`)),
    ...bounds.slice(-1).map(bound => entry(`heat-${heatLevels}`, `\u2265 ${format(bound)}`)), entry("heat-unknown", "no data"));
}

function largest(items, valueOf) {
  return items.reduce((max, item) => Math.max(max, valueOf(item) ?? 0), 0);
}

// A view is {name, rowOf(item), valueOf(item), format(value), scale(max)}. Rows with the hottest cell come first.
function heatRows(items, view) {
  return groupBy(items, item => JSON.stringify(view.rowOf(item))).map(cells => ({
    names: view.rowOf(cells[0]),
    cells,
    max: largest(cells, view.valueOf),
    total: cells.every(cell => view.valueOf(cell) === null) ? null : cells.reduce((sum, cell) => sum + (view.valueOf(cell) ?? 0), 0),
  })).sort((a, b) => b.max - a.max);
}

function heatRow(row, view, scale, inspect) {
  const cells = make("div", {class: "cells", tabindex: 0, role: "group", "aria-label": `Partitions of ${plain(row.names.join(", "))}`});
  for (const item of row.cells) cells.append(make("i", {class: heatClass(view.valueOf(item), scale)}));
  let current = Math.max(0, row.cells.findIndex(item => view.valueOf(item) === row.max));
  const select = index => {
    if (!row.cells[index]) return;
    current = index;
    inspect(row.cells[index], cells.children[index]);
  };
  cells.addEventListener("pointerover", event => select(Array.prototype.indexOf.call(cells.children, event.target)));
  cells.addEventListener("focus", () => select(current));
  cells.addEventListener("keydown", event => select(current + ({ArrowLeft: -1, ArrowRight: 1}[event.key] ?? 0)));
  const [name, ...more] = row.names.map(plain);
  return make("div", {class: "heat-row"},
    make("div", {}, make("strong", {}, name), make("div", {class: "soft"}, [...more, counted(row.cells.length, "partition")].join(", "))),
    cells, make("div", {class: "total"}, row.total === null ? "no data" : view.format(row.total)));
}

function heatMap(items, views, describe) {
  const choice = make("select", {"aria-label": "View"}, ...views.map(view => make("option", {}, view.name)));
  const filter = make("input", {type: "search", placeholder: "Filter by name", "aria-label": "Filter by name"});
  const [key, body, more] = [make("div"), make("div", {class: "heat-rows"}), make("button")];
  const readout = make("p", {class: "readout", "aria-live": "polite"});
  const inspect = (item, cell) => {
    body.querySelector(".picked")?.classList.remove("picked");
    cell.classList.add("picked");
    readout.textContent = plain(describe(item));
  };
  const draw = () => {
    const view = views[choice.selectedIndex];
    const scale = view.scale(largest(items, view.valueOf));
    const wanted = filter.value.toLowerCase();
    const rows = heatRows(items.filter(item => [item.topic, ...view.rowOf(item)].some(name => name.toLowerCase().includes(wanted))), view);
    const cellCount = rows.reduce((count, row) => count + row.cells.length, 0);
    const appendBatch = () => {
      const shown = body.children.length;
      body.append(...rows.slice(shown, Math.max(heatRowsPerBatch, 4 * shown)).map(row => heatRow(row, view, scale, inspect)));
      more.hidden = body.children.length === rows.length;
      more.textContent = `Show more (${integer(rows.length - body.children.length)} left)`;
    };
    body.style.setProperty("--cell", `${cellCount > 3000 ? 7 : cellCount > 400 ? 12 : 22}px`);
    body.replaceChildren();
    key.replaceChildren(heatKey(scale, view.format));
    more.onclick = appendBatch;
    appendBatch();
    const hottest = rows[0]?.cells.find(item => view.valueOf(item) === rows[0].max);
    readout.textContent = hottest ? `Highest: ${plain(describe(hottest))}` : rows.length ? "" : "No name matches.";
  };
  choice.addEventListener("change", draw);
  filter.addEventListener("input", draw);
  draw();
  return make("div", {class: "card"}, make("div", {class: "controls"}, choice, filter), key, readout, body, more);
}

function leaderName(partition) {
  return partition.leader === null ? "no known leader" : `broker ${partition.leader}`;
}

function known(value, format) {
  return value === null ? [] : [format(value)];
}

function loadSection(partitions) {
  const measures = [
    ["Records in", "records_per_second", recordRate],
    ["Bytes in", "bytes_per_second", byteRate],
    ["Size", "size_bytes", byteCount],
  ].filter(([, key]) => partitions.some(partition => partition[key] !== null));
  if (!measures.length) return section("load", "Load by partition", make("p", {class: "soft"}, "No traffic or size was observed for any partition."));
  const groupings = [["topic", partition => [partition.topic]], ["leader", partition => [leaderName(partition)]]];
  const views = measures.flatMap(([name, key, format]) => groupings.map(([by, rowOf]) =>
    ({name: `${name}, by ${by}`, rowOf, valueOf: partition => partition[key], format, scale: linearScale})));
  const describe = partition => `${partition.topic}/${partition.partition}: ` +
    [...measures.flatMap(([, key, format]) => known(partition[key], format)), leaderName(partition)].join(", ");
  return section("load", "Load by partition", heatMap(partitions, views, describe));
}

function lagSection(lags, partitions) {
  if (!lags.length) return section("lag", "Lag by partition", make("p", {class: "soft"}, "No committed offsets were observed."));
  const leaders = new Map(partitions.map(one => [`${one.topic}/${one.partition}`, one.leader]));
  const cells = lags.map(lag => ({...lag, leader: leaders.get(`${lag.topic}/${lag.partition}`) ?? null}));
  const format = value => counted(Math.round(value), "record");
  const views = [["group and topic", lag => [lag.group, lag.topic]], ["group", lag => [lag.group]], ["leader", lag => [leaderName(lag)]]]
    .map(([by, rowOf]) => ({name: `Lag, by ${by}`, rowOf, valueOf: lag => lag.records, format, scale: decadeScale}));
  const describe = lag => `${lag.group} on ${lag.topic}/${lag.partition}: ` +
    [...known(lag.records, format), ...known(lag.seconds, timeSpan), leaderName(lag)].join(", ");
  return section("lag", "Lag by partition", heatMap(cells, views, describe));
}
