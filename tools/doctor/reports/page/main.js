// Assembles the doctor's page from the output of `squall doctor --json` and the chart data.
/* global make, plain, counted, section, dataTable, timeSpan, utcTime */
/* global statusCard, findingsSection, healthSection, blindSpotsSection, trendsSection, flowSection, loadSection, lagSection, outlookSections */

function overviewLine({cluster, window: {from_ms: from, to_ms: to}, sources}) {
  const size = [counted(cluster.nodes.filter(node => node.is_broker).length, "broker"), counted(cluster.topics, "topic"),
    counted(cluster.partitions, "partition"), counted(cluster.groups, "group")].join(", ");
  const time = to > from ? `Observed for ${timeSpan((to - from) / 1000)} until ${utcTime(to)} UTC` : to ? `Observed at ${utcTime(to)} UTC` : "No samples";
  const named = sources.length > 4 ? [...sources.slice(0, 3), `${sources.length - 3} more`] : sources;
  return make("p", {class: "soft"}, `${size}. ${time}. Read from ${plain(named.join(", "))}.`);
}

function nodesSection({cluster, load}) {
  if (!cluster.nodes.length) return "";
  const led = new Map();
  for (const {leader} of load) led.set(leader, (led.get(leader) ?? 0) + 1);
  const roles = node => [node.is_broker && "broker", node.id === cluster.active_controller ? "active controller" : node.is_controller && "controller"];
  const columns = [["Node", "id"], ["Roles", node => roles(node).filter(Boolean).join(", ")],
    ["State", node => node.is_alive === null ? "unknown" : node.is_alive ? "alive" : "down"], ["Address", "address"], ["Rack", "rack"],
    ["Metrics instance", "instance"], ["Leads", node => led.get(node.id) ?? 0, count => counted(count, "partition")]];
  return section("nodes", "Nodes", make("div", {class: "card"}, dataTable(cluster.nodes, columns, node => node.is_alive === false ? "bad" : "")));
}

function nameNodesWithoutIds({cluster, load, outlook}) {
  for (const node of cluster.nodes) node.id ??= plain(node.instance);
  for (const partition of load) partition.leader ??= partition.leader_instance && plain(partition.leader_instance);
  for (const forecast of [...outlook.disks, ...outlook.network]) forecast.broker ??= plain(forecast.instance);
}

function showReport() {
  const [report, trends] = ["doctor-data", "trend-data"].map(id => JSON.parse(document.getElementById(id).textContent));
  nameNodesWithoutIds(report);
  const kind = {kafka: "Kafka cluster", squall: "Squall cluster"}[report.cluster.software] ?? "Cluster";
  const id = plain(report.cluster.id);
  document.title = `${report.status}: ${id || kind} - Squall doctor`;
  document.querySelector("main").append(
    make("h1", {}, `${kind} `, make("code", {class: "soft"}, id)),
    overviewLine(report),
    statusCard(report),
    findingsSection(report.findings),
    blindSpotsSection(report),
    healthSection(report.components),
    trendsSection(trends, report.findings),
    flowSection(report),
    loadSection(report.load),
    lagSection(report.lag, report.load),
    ...outlookSections(report),
    nodesSection(report));
}

showReport();
