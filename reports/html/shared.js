// An element of its attributes and children; text is never taken for markup.
function make(name, attributes = {}, ...children) {
  const svg = ["svg", "rect", "line", "text", "path", "title"].includes(name);
  const element = svg ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}
function table(heads, rows) {
  const cell = (name, value) => typeof value === "number"
    ? make(name, {class: "number"}, value.toLocaleString("en", {maximumFractionDigits: 3})) : make(name, {}, value ?? "");
  const kinds = heads.map((_, index) => rows.length && typeof (rows[0].cells ?? rows[0])[index] === "number" ? {class: "number"} : {});
  return make("table", {}, make("thead", {}, make("tr", {}, ...heads.map((head, index) => make("th", kinds[index], head)))),
    make("tbody", {}, ...rows.map(row => {
      const line = make("tr", row.attributes ?? {}, ...(row.cells ?? row).map(value => cell("td", value)));
      if (row.pick) { line.addEventListener("click", row.pick); line.tabIndex = 0; line.addEventListener("keydown", key => key.key === "Enter" && row.pick()); }
      return line;
    })));
}
