// The flow map: producers, topics and consumer groups in three columns, joined by lines whose width is the traffic.
/* global make, plain, integer, counted, groupBy, section, dataTable, recordRate, byteRate, quantity */
/* exported flowSection */

const flowRowsMax = 12;
const flowRowHeight = 50;

// Records per second, unless the source has only bytes for these flows.
function flowMeasure(flows) {
  const count = key => flows.filter(flow => flow[key] !== null).length;
  return count("bytes_per_second") > count("records_per_second")
    ? {key: "bytes_per_second", format: byteRate} : {key: "records_per_second", format: recordRate};
}

function flowTotal(flows, key) {
  return flows.some(flow => flow[key] !== null) ? flows.reduce((sum, flow) => sum + (flow[key] ?? 0), 0) : null;
}

// Returns the nodes of a column, busiest first. Names with a finding keep their node; the quietest others share the last one.
function flowColumn(flows, nameOf, noun, severityOf) {
  const {key} = flowMeasure(flows);
  const nodes = groupBy(flows, nameOf).map(own => {
    const name = nameOf(own[0]);
    const produced = own.filter(flow => flow.kind === "produce");
    const measured = produced.length ? produced : own;
    return {name: name || `unknown ${noun}`, flows: own, measured, severity: severityOf(name), rate: flowTotal(measured, key) ?? 0};
  });
  nodes.sort((a, b) => Boolean(b.severity) - Boolean(a.severity) || b.rate - a.rate);
  const rest = nodes.length > flowRowsMax ? nodes.splice(flowRowsMax - 1) : [];
  nodes.sort((a, b) => b.rate - a.rate);
  if (!rest.length) return nodes;
  return [...nodes, {name: counted(rest.length, `other ${noun}`), flows: rest.flatMap(node => node.flows), measured: rest.flatMap(node => node.measured)}];
}

// Orders the nodes by the mean row of their topics, so that few lines cross.
function alignWithTopics(nodes, topics) {
  const rows = new Map(topics.flatMap((topic, row) => topic.flows.map(flow => [flow, row])));
  const meanRow = node => node.flows.reduce((sum, flow) => sum + rows.get(flow), 0) / node.flows.length;
  return nodes.map(node => [meanRow(node), node]).sort(([a], [b]) => a - b).map(([, node]) => node);
}

function flowEdges(left, right, key) {
  const targets = new Map(right.flatMap(node => node.flows.map(flow => [flow, node])));
  return left.flatMap(from => groupBy(from.flows.filter(flow => targets.has(flow)), flow => targets.get(flow))
    .map(flows => ({from, to: targets.get(flows[0]), rate: flowTotal(flows, key)})));
}

function drawFlowEdges(edges, format, max, height) {
  for (const edge of edges) {
    const [from, to] = [edge.from.y, edge.to.y];
    const label = `${plain(edge.from.name)} \u2192 ${plain(edge.to.name)}: ${edge.rate === null ? "rate unknown" : format(edge.rate)}`;
    edge.element = make("path", {d: `M0 ${from} C50 ${from} 50 ${to} 100 ${to}`, class: edge.rate ? "" : "idle",
      "stroke-width": edge.rate ? 1.5 + 14 * edge.rate / max : 1.5}, make("title", {}, label));
  }
  return make("svg", {viewBox: `0 0 100 ${height}`, preserveAspectRatio: "none", height}, ...edges.map(edge => edge.element));
}

function drawFlowNode(node, edges, showLag) {
  const {key, format} = flowMeasure(node.measured);
  const rate = flowTotal(node.measured, key);
  const lag = showLag && flowTotal(node.flows, "lag_records");
  const detail = [...(lag ? [`lag ${quantity(lag)}`] : []), rate === null ? "rate unknown" : format(rate)].join(", ");
  const element = make("div", {class: `node ${node.severity ?? ""}`, tabindex: 0, title: `${plain(node.name)}\n${detail}`},
    make("strong", {}, plain(node.name)), make("span", {class: "soft"}, detail));
  element.style.top = `${node.y - flowRowHeight / 2}px`;
  const highlight = on => edges.forEach(edge => edge.element.classList.toggle("dimmed", on && edge.from !== node && edge.to !== node));
  for (const name of ["pointerenter", "focus"]) element.addEventListener(name, () => highlight(true));
  for (const name of ["pointerleave", "blur"]) element.addEventListener(name, () => highlight(false));
  return element;
}

function flowSection({flows, findings}) {
  const heading = "Producers, topics and groups";
  if (!flows.length) return section("flows", heading, make("p", {class: "soft"}, "No producer or consumer group was observed."));
  const severities = new Map([...findings].reverse().map(one => [one.subject.replace(/^partition:(.*)\/\d+$/s, "topic:$1"), one.severity]));
  const severityOf = kind => name => severities.get(`${kind}:${name}`);
  const [produced, consumed] = ["produce", "consume"].map(kind => flows.filter(flow => flow.kind === kind));
  const topics = flowColumn(flows, flow => flow.topic, "topic", severityOf("topic"));
  const columns = [alignWithTopics(flowColumn(produced, flow => flow.client, "producer", severityOf("client")), topics), topics,
    alignWithTopics(flowColumn(consumed, flow => flow.client, "group", severityOf("group")), topics)];
  const height = flowRowHeight * Math.max(...columns.map(nodes => nodes.length));
  for (const nodes of columns) nodes.forEach((node, row) => { node.y = height * (row + 0.5) / nodes.length; });
  const measures = [flowMeasure(produced), flowMeasure(consumed)];
  const edges = measures.map(({key}, index) => flowEdges(columns[index], columns[index + 1], key));
  const comparable = index => measures[0].key === measures[1].key ? edges.flat() : edges[index];
  const lines = edges.map((some, index) => drawFlowEdges(some, measures[index].format, Math.max(...comparable(index).map(edge => edge.rate ?? 0)), height));
  const boxes = columns.map((nodes, index) => make("div", {class: "nodes"}, nodes.length ? "" : make("span", {class: "soft"}, "none seen"),
    ...nodes.map(node => drawFlowNode(node, edges.flat(), index === 2))));
  const tableColumns = [["Direction", "kind"], ["Client or group", flow => flow.client || "unknown"], ["Topic", "topic"],
    ["Records/s", "records_per_second", quantity], ["Traffic", "bytes_per_second", byteRate], ["Lag", "lag_records", quantity]];
  return section("flows", heading, make("div", {class: "card"},
    make("div", {class: "flow"}, ...["Producers", "", "Topics", "", "Groups"].map(name => make("h3", {class: "soft"}, name)),
      boxes[0], lines[0], boxes[1], lines[1], boxes[2]),
    make("p", {class: "soft"}, "Line width is traffic; a dashed line is idle or unmeasured. A coloured box has a finding."),
    make("details", {}, make("summary", {}, `All flows (${integer(flows.length)})`), dataTable(flows, tableColumns))));
}
