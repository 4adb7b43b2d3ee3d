// Saves the scene as a picture, when a button with data-picture="svg" or "png" is clicked.

const read = (blob) =>
  new Promise((done) => {
    const reader = new FileReader();
    reader.onload = () => done(reader.result);
    reader.readAsDataURL(blob);
  });

// Converts an element's text to SVG <text> elements, one per rendered line, at the same positions.
function written(element, { x, y }) {
  const texts = [];
  const measure = new OffscreenCanvas(1, 1).getContext("2d");
  const nodes = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
  while (nodes.nextNode()) {
    const { data, parentElement } = nodes.currentNode;
    // Omit link buttons, which are useless in an image.
    if (parentElement.closest(".link-button")) continue;
    const { color, fontFamily, fontSize, fontWeight } = getComputedStyle(parentElement);
    measure.font = `${fontWeight} ${fontSize} ${fontFamily}`;
    const ascent = measure.measureText("").fontBoundingBoxAscent;
    let line;
    for (const { 0: word, index } of data.matchAll(/\S+/g)) {
      const range = new Range();
      range.setStart(nodes.currentNode, index);
      range.setEnd(nodes.currentNode, index + word.length);
      const area = range.getBoundingClientRect();
      if (line?.top === area.top) {
        line.text.textContent += ` ${word}`;
        continue;
      }
      line = { top: area.top, text: document.createElementNS("http://www.w3.org/2000/svg", "text") };
      line.text.textContent = word;
      place(line.text, { x: area.x - x, y: area.y - y + ascent, fill: color });
      line.text.style.font = measure.font;
      texts.push(line.text);
    }
  }
  return texts;
}

function place(node, area) {
  for (const [name, value] of Object.entries(area)) node.setAttribute(name, value);
}

// Builds a standalone SVG of the scene, with the page's styles and symbols, the canvas overlay, and the caption and legend below.
function drawn() {
  const shown = [...document.querySelectorAll("svg.drawing")].find((drawing) => drawing.checkVisibility());
  const canvas = document.querySelector(".stage canvas");
  const { x, y, width, height: top } = shown.getBoundingClientRect();
  const scene = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const rules = [...document.styleSheets].flatMap((sheet) => [...sheet.cssRules]).map((rule) => rule.cssText);
  const style = document.createElementNS(scene.namespaceURI, "style");
  // Add the font that elements would otherwise inherit from the page's body.
  style.textContent = `${rules.join("\n")}\n:root { font: var(--w) var(--t-m)/var(--lh) var(--sans); }`;
  const moving = document.createElementNS(scene.namespaceURI, "image");
  moving.setAttribute("href", canvas.toDataURL());
  const [standing, symbols] = [shown, document.querySelector(".defs defs")].map((node) => node.cloneNode(true));
  standing.querySelectorAll(".hint").forEach((hint) => hint.remove());
  place(standing, { width, height: top });
  const below = [...document.querySelectorAll(".stage :is(.legend, .caption)")].filter((element) => element.checkVisibility());
  const height = Math.max(top, ...below.map((element) => element.getBoundingClientRect().bottom - y + 8));
  const signs = below.flatMap((element) => [...element.querySelectorAll("svg")]).map((sign) => {
    const copy = sign.cloneNode(true);
    const area = sign.getBoundingClientRect();
    place(copy, { x: area.x - x, y: area.y - y, width: area.width, height: area.height });
    return copy;
  });
  const over = canvas.getBoundingClientRect();
  place(moving, { x: over.x - x, y: over.y - y, width: over.width, height: over.height });
  place(scene, { viewBox: `0 0 ${width} ${height}`, width, height });
  const { lang, dataset } = document.documentElement;
  const theme = dataset.theme ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
  place(scene, { lang, "data-theme": theme });
  scene.classList.toggle("is-detailed", !!shown.closest(".is-detailed"));
  const ground = document.createElementNS(scene.namespaceURI, "rect");
  place(ground, { width: "100%", height: "100%", fill: "var(--ground)" });
  scene.append(style, symbols, ground, standing, ...signs, ...below.flatMap((element) => written(element, { x, y })));
  if (canvas.checkVisibility()) scene.append(moving);
  return { width, height, blob: new Blob([new XMLSerializer().serializeToString(scene)], { type: "image/svg+xml" }) };
}

// Rasterizes the SVG to a PNG at twice the size. The SVG is loaded as a data URL so that it does not taint the canvas.
async function painted({ width, height, blob }) {
  const picture = new Image();
  picture.src = await read(blob);
  await picture.decode();
  const canvas = new OffscreenCanvas(2 * width, 2 * height);
  canvas.getContext("2d").drawImage(picture, 0, 0, canvas.width, canvas.height);
  return canvas.convertToBlob();
}

document.addEventListener("click", async ({ target }) => {
  const kind = target.closest("[data-picture]")?.dataset.picture;
  if (!kind) return;
  const scene = drawn();
  const link = document.createElement("a");
  link.href = URL.createObjectURL(kind === "png" ? await painted(scene) : scene.blob);
  link.download = `kafka-playground.${kind}`;
  link.click();
  URL.revokeObjectURL(link.href);
});
