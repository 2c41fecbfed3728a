"use strict";
// Draws the charts of ycsbpy's pages as SVG. `report/chart.py` writes their data as JSON into each <figure>.
//
// Charts with the same time axis share a view: the cursor and the zoom. The colours come from the style sheet, so a
// chart follows the reader's theme and prints like text.

const LEFT = 52; // the minimum left margin; it grows for long labels
const RIGHT = 10;
const TOP = 7;
const HEIGHT = 132;
const HEIGHT_ALONE = 300; // of a figure with a single panel
const HEIGHT_OF_BARS = 190;
const BARS_WIDTH = 0.72; // the fraction of an axis step that a group of bars fills
const MAX_BAR_WIDTH = 130;
const AXIS_HEIGHT = 22;
const LANE_HEIGHT = 25;
const CHARACTER = 6.6; // the average width in pixels of a character in a chart
const WIDE_CHARACTER = 8; // of digits in wide fonts
const MIN_DRAG_DISTANCE = 6;
const MAX_EVENTS_SHOWN = 3;
const REFRESH_MS = 2000;
// Usage hints. The first one that fits the chart's width is shown.
const HINTS = matchMedia("(hover: none)").matches
  ? ["Touch a chart to read its values."]
  : ["Point at a chart to read its values. Drag to zoom, click a name to hide its line.", "Point to read values, drag to zoom."];

// ---- numbers and text ----

const escaped = (text) => String(text).replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

function grouped(value) {
  const digits = Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) >= 10 ? 1 : 2;
  return value.toLocaleString("en", Math.abs(value) < 0.1 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: digits });
}

function short(value) {
  const [size, unit] = value >= 1e6 ? [1e6, "M"] : value >= 1e4 ? [1e3, "k"] : [1, ""];
  return (value / size).toLocaleString("en", { maximumFractionDigits: 2 }) + unit;
}

function duration(us) {
  const [size, unit] = us >= 999500 ? [1e6, "s"] : us >= 999.5 ? [1e3, "ms"] : [1, "µs"];
  const value = us / size;
  return `${value < 9.95 ? value.toFixed(1) : Math.round(value).toLocaleString("en")} ${unit}`;
}

function change(percent) {
  return `${percent > 0 ? "+" : percent < 0 ? "−" : ""}${grouped(Math.abs(percent))} %`;
}

const factor = (ratio) => change(Number((100 * (ratio - 1)).toPrecision(4)));

function clock(seconds) {
  const whole = Math.max(0, Math.floor(seconds + 1e-6));
  const two = (number) => String(number).padStart(2, "0");
  const [hours, minutes] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60];
  return hours ? `${hours}:${two(minutes)}:${two(whole % 60)}` : `${minutes}:${two(whole % 60)}`;
}

// The formatters for each unit: `text` for the legend, `tick` for the axis.
const UNITS = {
  count: { text: grouped, tick: short },
  us: { text: duration, tick: (us) => (us ? duration(us).replace(".0 ", " ") : "0") },
  change: { text: change, tick: change, none: 0 },
  factor: { text: factor, tick: factor, none: 1 },
};

// ---- axes ----

function roundSteps(low, high, about) {
  const raw = (high - low) / about || 1;
  const unit = 10 ** Math.floor(Math.log10(raw));
  const step = unit * [1, 2, 5, 10].find((factor) => unit * factor >= raw * (1 - 1e-9));
  const ticks = [];
  for (let index = Math.floor(low / step + 1e-9); (index - 1) * step < high - step * 1e-9; index++) ticks.push(index * step);
  return ticks;
}

function logSteps(low, high) {
  const ticks = [];
  for (let decade = Math.floor(Math.log10(low)); decade <= Math.ceil(Math.log10(high)); decade++)
    for (const factor of [1, 2, 5]) ticks.push(factor * 10 ** decade);
  const first = ticks.findLastIndex((tick) => tick <= low * 1.001);
  const last = Math.max(first + 1, ticks.findIndex((tick) => tick >= high * 0.999));
  return ticks.slice(first, last + 1);
}

const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14400, 28800, 86400];

function timeSteps(from, to, about) {
  const step = TIME_STEPS.find((each) => (to - from) / each <= about) ?? 86400 * Math.ceil((to - from) / 86400 / about);
  const ticks = [];
  for (let at = Math.ceil(from / step - 1e-9) * step; at <= to + 1e-9; at += step) ticks.push(at);
  return ticks;
}

// Percentiles are spread like in HdrHistogram's plots: 90, 99 and 99.9 % have the same distance.
const percentileAt = (position) => 100 * (1 - 10 ** -position);
const nines = (position) => `${Number(percentileAt(position).toFixed(Math.max(0, Math.ceil(position) - 1) + (position % 1 > 1e-6)))} %`;

// `position` converts a value of the data to its position on the axis.
const AXES = {
  time: { position: (seconds) => seconds, ticks: timeSteps, tick: clock, text: clock },
  percentile: {
    position: (rank) => -Math.log10(Math.max(1e-9, 1 - rank / 100)),
    ticks: (from, to) => [Math.log10(2), 1, 2, 3, 4, 5, 6, 7].filter((position) => position >= from && position <= to),
    tick: nines,
    text: (position) => `Percentile ${Number(percentileAt(position).toPrecision(Math.max(3, Math.ceil(position) + 2)))}`,
  },
  rate: {
    position: (rate) => rate,
    ticks: (from, to, about) => roundSteps(from, to, about).filter((tick) => tick >= from && tick <= to),
    tick: short,
    text: (rate) => `${grouped(rate)} per second`,
  },
};

// Return a category axis, with a name at each integer. A truncated name keeps its end, where names usually differ.
function axisOfNames(names) {
  return {
    position: (index) => index,
    ticks: (from, to) => names.map((_, index) => index).filter((index) => index >= from && index <= to),
    tick: (index, _, space) => (names[index].length > space ? `…${names[index].slice(1 - space)}` : names[index]),
    text: (at) => names[Math.round(at)] ?? "",
  };
}

// Return an axis of named runs, which can be thousands. The cursor shows the names between the ticks.
function axisOfRuns(names) {
  const ticks = (from, to, about) =>
    roundSteps(from, to, about).filter((index) => Number.isInteger(index) && index >= from && index <= to);
  return { ...axisOfNames(names), ticks };
}

// ---- points ----

function nearest(positions, at) {
  let [low, high] = [0, positions.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (positions[middle] < at) low = middle + 1;
    else high = middle;
  }
  return low > 0 && at - positions[low - 1] <= positions[low] - at ? low - 1 : low;
}

// Return the index of a line's point at a position, or -1.
function indexAt(line, at, stepped) {
  const { x } = line;
  if (!x.length) return -1;
  const index = nearest(x, at);
  if (stepped) return x[index] <= at + 1e-9 ? index : index - 1;
  const gap = x.length > 1 ? (x[x.length - 1] - x[0]) / (x.length - 1) : 1;
  return Math.abs(x[index] - at) <= 1.5 * gap + 1e-9 ? index : -1;
}

// Keep the lowest and the highest point of each column of pixels. `null` stands for a gap.
function thinned(points) {
  const kept = [];
  let column = [];
  const flush = () => {
    if (column.length > 2) {
      const low = column.reduce((a, b) => (b[1] < a[1] ? b : a));
      const high = column.reduce((a, b) => (b[1] > a[1] ? b : a));
      column = column.filter((point) => point === low || point === high);
    }
    kept.push(...column);
    column = [];
  };
  for (const point of points) {
    if (!point || (column.length && Math.floor(point[0]) !== Math.floor(column[0][0]))) flush();
    if (point) column.push(point);
    else kept.push(null);
  }
  flush();
  return kept;
}

function pathOf(points, stepped) {
  let path = "";
  let before = null;
  for (const point of points) {
    if (point) {
      const [x, y] = point.map((position) => position.toFixed(1));
      if (!before) path += `M${x} ${y}h0`; // h0 makes a single point visible
      else path += stepped ? `H${x}V${y}` : `L${x} ${y}`;
    }
    before = point;
  }
  return path;
}

// ---- charts ----

// The cursor and zoom state shared by charts with a common axis.
class View {
  cursor = null;
  range = null;
  drag = null;
  charts = new Set();

  point(cursor, drag = null) {
    this.cursor = cursor;
    this.drag = drag;
    for (const chart of this.charts) chart.point();
  }

  zoom(range) {
    this.range = range;
    this.drag = null;
    for (const chart of this.charts) chart.draw();
  }
}

const views = new Map(); // the views of time charts, by their start time

// Give each line the `top` of its layer: the sum of its values and those of the lines before it.
function stack(lines) {
  lines.forEach((line, lineIndex) => {
    line.top = line.y.map((value, index) => value + (lines[lineIndex - 1]?.top[index] ?? 0));
  });
}

class Chart {
  constructor(figure) {
    this.figure = figure;
    this.hidden = new Set();
    this.left = LEFT;
    this.show(figure);
    new ResizeObserver(() => this.draw()).observe(figure);
  }

  // Load and draw the data in `source`, which is a new <figure> element if the page was refreshed.
  show(source) {
    const data = JSON.parse(source.querySelector("script").textContent);
    this.axis = data.names ? (data.x === "runs" ? axisOfRuns : axisOfNames)(data.names) : AXES[data.x];
    const axes = data.axes.map((values) => values.map(this.axis.position));
    for (const panel of data.panels) for (const line of panel.lines) line.x = axes[line.x];
    const names = JSON.stringify(data.panels.map((panel) => [panel.title, panel.lines.map((line) => line.name)]));
    this.data = data;
    this.height = data.panels.length > 1 ? HEIGHT : data.panels[0]?.bars ? HEIGHT_OF_BARS : HEIGHT_ALONE;
    this.whole = data.range.map(this.axis.position);
    if (names !== this.names) this.build();
    this.names = names;
    if (data.x === "time" && !views.has(data.wall)) views.set(data.wall, new View());
    this.view ??= data.x === "time" ? views.get(data.wall) : new View();
    this.view.charts.add(this);
    this.draw();
  }

  build() {
    this.figure.querySelector(".plots")?.remove();
    const plots = document.createElement("div");
    plots.className = "plots";
    plots.tabIndex = 0;
    plots.setAttribute("role", "group");
    plots.setAttribute("aria-label", `${this.data.title}. Arrow keys read values, plus and minus zoom, Escape resets.`);
    const keys = (panel, index) =>
      panel.lines
        .map(
          (line, lineIndex) =>
            `<button type="button" aria-pressed="true" data-panel="${index}" data-line="${lineIndex}" title="Hide or show">` +
            `<i class="swatch ${escaped(line.colour)}"></i>${escaped(line.name)}<b></b></button>`,
        )
        .join("");
    plots.innerHTML =
      '<div class="moment"><span></span><button type="button" class="reset">Show everything</button></div>' +
      '<p class="unseen" role="status"></p><svg class="lane" aria-hidden="true"></svg>' +
      this.data.panels
        .map(
          (panel, index) =>
            `<div class="keys"><h4>${escaped(panel.title)}</h4>${keys(panel, index)}</div>` +
            `<svg class="plot" data-panel="${index}" aria-hidden="true"><g></g><g class="cursor"></g></svg>`,
        )
        .join("");
    this.figure.append(plots);
    this.plots = plots;
    this.planes = [...plots.querySelectorAll("svg.plot")];
    this.listen();
  }

  get range() {
    return this.view.range ?? this.whole;
  }

  xOf(at) {
    const [from, to] = this.range;
    return this.left + ((at - from) / (to - from || 1)) * (this.width - this.left - RIGHT);
  }

  atX(x) {
    const [from, to] = this.range;
    const share = (x - this.left) / (this.width - this.left - RIGHT);
    return from + Math.min(1, Math.max(0, share)) * (to - from);
  }

  draw() {
    this.width = this.figure.clientWidth;
    if (!this.width) return;
    const labels = this.data.panels.flatMap((panel) => this.scale(panel).map(UNITS[panel.unit].tick));
    this.left = Math.max(LEFT, ...labels.map((label) => WIDE_CHARACTER * label.length + 8));
    this.drawLane();
    this.data.panels.forEach((panel, index) => this.drawPanel(panel, index));
    this.plots.classList.toggle("zoomed", this.view.range !== null);
    this.point();
  }

  // Draw the event markers above the charts. An event with a label also has a line through all charts.
  drawLane() {
    const lane = this.plots.querySelector(".lane");
    const marks = this.visibleMarks();
    lane.toggleAttribute("hidden", !this.data.marks.length);
    lane.setAttribute("viewBox", `0 0 ${this.width} ${LANE_HEIGHT}`);
    let free = 0;
    lane.innerHTML = marks
      .map(({ at, label }) => {
        const x = this.xOf(at);
        const sign = `<path d="M${(x - 3.5).toFixed(1)} ${LANE_HEIGHT - 7}h7l-3.5 6z"/>`;
        const length = CHARACTER * label.length;
        const left = Math.min(x - 3.5, this.width - length);
        if (!label || left < free) return sign;
        free = left + length + 10;
        return `${sign}<text x="${left.toFixed(1)}" y="${LANE_HEIGHT - 12}">${escaped(label)}</text>`;
      })
      .join("");
  }

  visibleMarks() {
    const [from, to] = this.range;
    return this.data.marks.map(([at, text, label]) => ({ at, text, label })).filter(({ at }) => at >= from && at <= to);
  }

  visible(panel) {
    return panel.lines.filter((line) => !this.hidden.has(`${panel.title} ${line.name}`));
  }

  scale(panel) {
    const [from, to] = this.range;
    const values = (panel.levels ?? []).map(([value]) => value);
    if (panel.unit === "factor") values.push(1);
    if (panel.stacked) stack(this.visible(panel));
    for (const line of this.visible(panel))
      line.x.forEach((at, index) => {
        const next = line.x[index + 1] ?? at;
        if ((panel.stepped ? next : at) < from || at > to) return;
        for (const each of [line.top ?? line.y, line.low, line.high]) if (each && each[index] !== null) values.push(each[index]);
      });
    const low = values.reduce((a, b) => Math.min(a, b), Infinity);
    const high = values.reduce((a, b) => Math.max(a, b), -Infinity);
    if (panel.bars) { // leaves space for the label above a bar
      const [bottom, top] = [Math.min(0, low), Math.max(0, high)];
      return roundSteps(bottom, top + 0.1 * (top - bottom) || 1, 4);
    }
    if (panel.log && high > 0) return logSteps(Math.max(low, high / 1e6, 0.01), high);
    const top = high > 0 || low < 0 ? Math.max(0, high) : 1;
    const ticks = roundSteps(Math.min(0, low === Infinity ? 0 : low), top, 4);
    return panel.unit === "count" && panel.stepped ? ticks.filter(Number.isInteger) : ticks;
  }

  drawPanel(panel, index) {
    const last = index === this.data.panels.length - 1;
    const ticks = this.scale(panel);
    const [low, high] = [ticks[0], ticks[ticks.length - 1]];
    const share = panel.log
      ? (value) => Math.log(Math.max(value, low) / low) / Math.log(high / low)
      : (value) => (value - low) / (high - low || 1);
    panel.yOf = (value) => TOP + this.height * (1 - share(value));
    const right = this.width - RIGHT;
    const bottom = TOP + this.height;
    const unit = UNITS[panel.unit];
    const decades = panel.log && ticks.length > 7 ? ticks.filter((tick) => Math.abs(Math.log10(tick) % 1) < 1e-6) : ticks;
    const grid = decades.map((tick) => {
      const y = panel.yOf(tick).toFixed(1);
      const text = unit.tick(tick);
      const kind = tick === unit.none ? "zero" : "grid";
      return `<line class="${kind}" x1="${this.left}" x2="${right}" y1="${y}" y2="${y}"/>` +
        `<text class="tick" x="${this.left - 8}" y="${Number(y) + 4}" text-anchor="end">${text}</text>`;
    });
    const [from, to] = this.range;
    let free = 0;
    const positions = this.axis.ticks(from, to, this.width < 600 ? 4 : 9);
    const space = Math.max(5, Math.floor(((right - this.left) / positions.length - 9) / CHARACTER));
    const times = positions.map((at) => {
      const x = this.xOf(at).toFixed(1);
      const label = this.axis.tick(at, positions[1] - positions[0], space);
      const half = (CHARACTER * label.length) / 2;
      const middle = Math.min(x, this.width - half);
      const text = last && middle - half >= free
        ? `<text class="tick" x="${middle.toFixed(1)}" y="${bottom + 18}" text-anchor="middle">${escaped(label)}</text>` : "";
      if (text) free = middle + half + 8;
      return `<line class="grid" x1="${x}" x2="${x}" y1="${bottom}" y2="${bottom + 4}"/>${text}`;
    });
    const lines = this.visible(panel).map((line) => this.drawLine(panel, line)).reverse().join(""); // the first is on top
    const size = `x="${this.left - 3}" y="0" width="${right - this.left + 6}" height="${bottom + 5}"`;
    const inner = `viewBox="${this.left - 3} 0 ${right - this.left + 6} ${bottom + 5}"`;
    const svg = this.planes[index];
    svg.setAttribute("viewBox", `0 0 ${this.width} ${bottom + (last ? AXIS_HEIGHT : 8)}`);
    svg.firstElementChild.innerHTML =
      `${grid.join("")}${times.join("")}<svg ${size} ${inner}>${this.drawGuides(panel)}${lines}</svg>`;
  }

  // Return the SVG for a panel's event lines, limit lines and interval bands.
  drawGuides(panel) {
    const bottom = TOP + this.height;
    const marks = this.visibleMarks().filter(({ label }) => label).map(({ at }) => {
      const x = this.xOf(at).toFixed(1);
      return `<line class="event" x1="${x}" x2="${x}" y1="0" y2="${bottom}"/>`;
    });
    const bands = (this.data.bands ?? []).map(([from, to, text]) => {
      const [left, right] = [this.xOf(from), this.xOf(to)];
      if (this.data.x === "time") { // a period of an operation, named in the first panel
        const name = panel === this.data.panels[0] && right - left > CHARACTER * text.length ? escaped(text) : "";
        return `<rect class="period ${escaped(text)}" x="${left}" y="0" width="${Math.max(2, right - left)}" height="${bottom}"/>` +
          `<text class="note" x="${(left + right) / 2}" y="${bottom - 6}" text-anchor="middle">${name}</text>`;
      }
      const end = left - 6 - CHARACTER * text.length > this.left; // left of the band, because rates above it were too high
      return `<rect class="band" x="${left}" y="0" width="${Math.max(2, right - left)}" height="${bottom}"/>` +
        `<text class="note" x="${end ? left - 6 : right + 6}" y="${TOP + 12}" text-anchor="${end ? "end" : "start"}">${escaped(text)}</text>`;
    });
    const levels = (panel.levels ?? []).map(([value, text]) => {
      const y = panel.yOf(value).toFixed(1);
      const baseline = Number(y) < TOP + 12 ? Number(y) + 14 : Number(y) - 5; // below a line at the top
      return `<line class="level" x1="${this.left}" x2="${this.width}" y1="${y}" y2="${y}"/>` +
        `<text class="note" x="${this.left + 6}" y="${baseline}">${escaped(text)}</text>`;
    });
    return [...marks, ...bands, ...levels].join("");
  }

  drawLine(panel, line) {
    const [from, to] = this.range;
    const first = Math.max(0, nearest(line.x, from) - 1);
    const end = Math.min(line.x.length, nearest(line.x, to) + 2);
    const points = [];
    for (let index = first; index < end; index++)
      points.push(line.y[index] === null ? null : [this.xOf(line.x[index]), panel.yOf((line.top ?? line.y)[index]), index]);
    if (panel.stepped && points.length && end === line.x.length && !line.ended) {
      const value = points[points.length - 1]; // a count holds until the end
      if (value) points.push([this.xOf(Math.max(this.whole[1], line.x[end - 1])), value[1], end - 1]);
    }
    const colour = escaped(line.colour);
    if (panel.bars) return points.filter(Boolean).map((point) => this.drawBar(panel, line, point)).join("");
    const path = pathOf(thinned(points), panel.stepped);
    const bottom = panel.yOf(panel.log ? 0 : Math.max(0, 0));
    // Lower layers are drawn later, and cover the foot of this one.
    if (panel.stacked) return points.length ? `<path class="layer ${colour}" d="${path}V${bottom}H${points[0][0].toFixed(1)}z"/>` : "";
    const filled = panel.filled && line === panel.lines[0] && !points.includes(null) && points.length > 1;
    const area = filled
      ? `<path class="area ${colour}" d="${path}V${bottom}H${points[0][0].toFixed(1)}z"/>` : "";
    const dots = !panel.dots ? "" : points.filter(Boolean).map(([x, y, index]) => {
      const ends = line.low ? [line.low[index], line.high[index]].map((value) => panel.yOf(value).toFixed(1)) : null;
      const interval = ends ? `<path class="line ${colour}" d="M${x.toFixed(1)} ${ends[0]}V${ends[1]}"/>` : "";
      const kind = line.hollow?.[index] ? "hollow" : "dot";
      return `${interval}<circle class="${kind} ${colour}" cx="${x.toFixed(1)}" cy="${y.toFixed(1)}" r="4"/>`;
    }).join("");
    // Counts are often equal, so their lines are drawn side by side.
    const count = panel.lines.length;
    const shift = panel.stepped ? (panel.lines.indexOf(line) - (count - 1) / 2) * Math.min(1.6, 8 / count) : 0;
    return `${area}<path class="line ${colour}" d="${path}" transform="translate(0 ${shift.toFixed(1)})"/>${dots}`;
  }

  // Return the SVG for a bar with its interval, and with its value if that fits.
  drawBar(panel, line, [x, y, index]) {
    const space = ((this.xOf(1) - this.xOf(0)) * BARS_WIDTH) / panel.lines.length;
    const width = Math.min(MAX_BAR_WIDTH, 0.9 * space);
    const [low, high] = line.low ? [line.low[index], line.high[index]].map(panel.yOf) : [y, y];
    const [top, height] = [Math.min(y, panel.yOf(0)), Math.abs(panel.yOf(0) - y)]; // a negative bar hangs from zero
    const text = UNITS[panel.unit].text(line.y[index]);
    const label = CHARACTER * text.length > space ? ""
      : `<text class="note" x="${x.toFixed(1)}" y="${(Math.min(high, top) - 5).toFixed(1)}" text-anchor="middle">${text}</text>`;
    const size = `x="${(x - width / 2).toFixed(1)}" y="${top.toFixed(1)}" width="${width.toFixed(1)}" height="${height.toFixed(1)}"`;
    return `<rect class="${line.hollow?.[index] ? "hollow" : "layer"} ${escaped(line.colour)}" ${size}/>` +
      `<path class="zero" d="M${x.toFixed(1)} ${low.toFixed(1)}V${high.toFixed(1)}"/>${label}`;
  }

  // Show the values at the cursor, in all panels. Without a cursor, show those of the whole chart.
  point() {
    const at = this.view.cursor;
    const bottom = TOP + this.height;
    this.data.panels.forEach((panel, index) => {
      const unit = UNITS[panel.unit];
      const dots = panel.lines.map((line, lineIndex) => {
        const hidden = this.hidden.has(`${panel.title} ${line.name}`);
        const found = at === null ? -1 : indexAt(line, at, panel.stepped);
        const value = at === null ? line.whole : found < 0 ? null : line.y[found];
        const key = this.plots.querySelector(`[data-panel="${index}"][data-line="${lineIndex}"]`);
        key.setAttribute("aria-pressed", String(!hidden));
        key.querySelector("b").textContent = value === null || value === undefined ? (at === null ? "" : "–") : unit.text(value);
        if (found < 0 || hidden || value === null) return "";
        return `<circle class="dot ${escaped(line.colour)}" cx="${this.xOf(panel.dots ? line.x[found] : at).toFixed(1)}" cy="${panel.yOf(line.top?.[found] ?? value).toFixed(1)}" r="3.5"/>`;
      });
      const drag = this.view.drag?.map((each) => this.xOf(each)).sort((a, b) => a - b);
      const area = drag ? `<rect x="${drag[0]}" y="0" width="${drag[1] - drag[0]}" height="${bottom}"/>` : "";
      const inside = at !== null && at >= this.range[0] && at <= this.range[1];
      const x = inside ? this.xOf(at).toFixed(1) : 0;
      this.planes[index].querySelector(".cursor").innerHTML =
        area + (inside ? `<line x1="${x}" x2="${x}" y1="0" y2="${bottom}"/>${dots.join("")}` : "");
    });
    const moment = this.plots.querySelector(".moment span");
    moment.textContent = this.momentText(at);
    moment.classList.toggle("hint", HINTS.includes(moment.textContent));
  }

  momentText(at) {
    if (this.view.drag) return `${this.axis.text(Math.min(...this.view.drag))} to ${this.axis.text(Math.max(...this.view.drag))}`;
    if (at === null && this.view.range) return this.view.range.map(this.axis.text).join(" to ");
    if (at === null) return HINTS.find((hint) => WIDE_CHARACTER * hint.length <= this.width) ?? HINTS.at(-1);
    const words = [this.axis.text(at)];
    if (this.data.wall) {
      const time = new Date((this.data.wall + at) * 1000);
      words.push(this.whole[1] > 86_400 ? time.toLocaleString() : time.toLocaleTimeString());
    }
    const near = this.visibleMarks().filter((mark) => Math.abs(this.xOf(mark.at) - this.xOf(at)) <= 5);
    near.sort((a, b) => Boolean(b.label) - Boolean(a.label)); // the important ones first
    words.push(...near.slice(0, MAX_EVENTS_SHOWN).map((mark) => mark.text));
    if (near.length > MAX_EVENTS_SHOWN) words.push(`${near.length - MAX_EVENTS_SHOWN} more events`);
    return words.join(" · ");
  }

  // ---- pointer and keyboard ----

  listen() {
    for (const svg of this.planes) this.listenToPointer(svg);
    this.plots.addEventListener("keydown", (event) => this.press(event));
    this.plots.addEventListener("blur", () => this.view.point(null));
    this.plots.addEventListener("click", (event) => {
      const key = event.target.closest("button");
      if (!key) return;
      if (key.className === "reset") return this.view.zoom(null);
      const panel = this.data.panels[key.dataset.panel];
      const name = `${panel.title} ${panel.lines[key.dataset.line].name}`;
      if (!this.hidden.delete(name)) this.hidden.add(name);
      this.draw();
    });
  }

  listenToPointer(svg) {
    let begin = null;
    const position = (event) => {
      const box = svg.getBoundingClientRect();
      return this.atX(((event.clientX - box.left) * this.width) / box.width);
    };
    const snapped = (at) => {
      const line = this.data.panels[svg.dataset.panel].lines.find((each) => each.x.length);
      return line && !this.data.panels[svg.dataset.panel].stepped ? line.x[nearest(line.x, at)] : at;
    };
    svg.addEventListener("pointerdown", (event) => {
      if (event.pointerType === "mouse" && event.button === 0) {
        begin = position(event);
        svg.setPointerCapture(event.pointerId);
      } else this.view.point(snapped(position(event)));
    });
    svg.addEventListener("pointermove", (event) => {
      const at = position(event);
      this.view.point(snapped(at), begin !== null && this.isDrag(begin, at) ? [begin, at] : null);
    });
    svg.addEventListener("pointerup", (event) => {
      const at = position(event);
      const range = begin !== null && this.isDrag(begin, at) ? [begin, at].sort((a, b) => a - b) : null;
      begin = null;
      if (range) this.view.zoom(range);
    });
    svg.addEventListener("pointerleave", (event) => {
      if (event.pointerType === "mouse" && begin === null) this.view.point(null);
    });
    svg.addEventListener("dblclick", () => this.view.zoom(null));
  }

  isDrag(begin, end) {
    return Math.abs(this.xOf(begin) - this.xOf(end)) >= MIN_DRAG_DISTANCE;
  }

  press(event) {
    const [from, to] = this.range;
    const positions = this.data.panels[0]?.lines[0]?.x ?? [];
    const seen = positions.filter((at) => at >= from && at <= to);
    if (!seen.length || event.ctrlKey || event.metaKey || event.altKey) return;
    const here = this.view.cursor === null ? -1 : nearest(seen, this.view.cursor);
    const step = event.shiftKey ? 10 : 1;
    const to_place = (index) => this.view.point(seen[Math.min(seen.length - 1, Math.max(0, index))]);
    const zoom = (factor) => {
      const middle = this.view.cursor ?? (from + to) / 2;
      const range = [middle - (middle - from) * factor, middle + (to - middle) * factor];
      const wider = range[0] <= this.whole[0] && range[1] >= this.whole[1];
      this.view.zoom(wider ? null : [Math.max(range[0], this.whole[0]), Math.min(range[1], this.whole[1])]);
    };
    const actions = {
      ArrowRight: () => to_place(here + step),
      ArrowLeft: () => to_place(here < 0 ? seen.length - 1 : here - step),
      Home: () => to_place(0),
      End: () => to_place(seen.length - 1),
      "+": () => zoom(0.5),
      "=": () => zoom(0.5),
      "-": () => zoom(2),
      Escape: () => (this.view.range ? this.view.zoom(null) : this.view.point(null)),
    };
    if (!actions[event.key]) return;
    event.preventDefault();
    actions[event.key]();
    this.plots.querySelector('[role="status"]').textContent = this.spoken();
  }

  spoken() {
    const keys = [...this.plots.querySelectorAll('.keys button[aria-pressed="true"]')];
    return [this.momentText(this.view.cursor), ...keys.map((key) => key.textContent)].join(", ");
  }
}

// ---- the page ----

const charts = new Map();

function drawFigures() {
  for (const [id, chart] of charts) if (!chart.figure.isConnected) charts.delete(id);
  for (const figure of document.querySelectorAll("figure.chart"))
    if (!charts.has(figure.id)) charts.set(figure.id, new Chart(figure));
}

// Replace the content of an element. Charts that are still there only get their new data, so that the reader's cursor,
// zoom and focus stay.
function replaceContent(element, fresh) {
  const stays = (child) => charts.has(child.id) && fresh.getElementById(child.id);
  for (const child of [...element.children]) if (!stays(child)) child.remove();
  let next = element.firstElementChild;
  for (const child of [...fresh.children]) {
    if (next && child.id === next.id) {
      charts.get(next.id).show(child);
      next = next.nextElementSibling;
    } else element.insertBefore(child, next);
  }
}

// Periodically reload a server-rendered element, as on a playground's page.
async function refresh(element) {
  try {
    const response = await fetch(element.dataset.refresh, { cache: "no-store" });
    if (!response.ok) throw new Error(response.statusText);
    const fresh = document.createElement("template");
    fresh.innerHTML = await response.text();
    replaceContent(element, fresh.content);
    drawFigures();
    document.body.classList.remove("away");
  } catch {
    document.body.classList.add("away");
  }
  setTimeout(refresh, REFRESH_MS, element);
}

for (const time of document.querySelectorAll("time[datetime]"))
  time.textContent = new Date(time.dateTime).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
drawFigures();
addEventListener("beforeprint", () => charts.forEach((chart) => chart.view.point(null)));
document.querySelectorAll("[data-refresh]").forEach(refresh);
