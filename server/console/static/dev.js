// The controls of the simulated site, and the measurements of its devices. A real node has neither.
import { consult, get, hasStatus, me } from "./api.js";
import { count, el, write } from "./dom.js";
import { simulated } from "./mode.js";
import { keep } from "./refresh.js";
import { perform } from "./results.js";

/**
 * @typedef {object} State
 * @property {{name: string, running: boolean, leader: boolean, failure: string}[]} nodes
 * @property {{between: string[], cut: boolean}[]} lines
 * @property {{with_address: number, held_twice: number, waiting: number, longest_wait_seconds: number,
 *   lost: number, faults: boolean}} devices
 * @property {{stopped: string, successor: string, seconds: number} | null} failover
 */

/**
 * Control describes a button in one state. broken marks a button that undoes a fault.
 * @typedef {{text: string, path: string, off?: boolean, broken?: boolean}} Control
 */

const every = 500; // ms between two updates

/**
 * controlsOf returns the groups of buttons for a state. Their number and order never change.
 * @param {State} state
 * @returns {Control[][]}
 */
function controlsOf({ nodes, lines, devices }) {
  const site = [
    { text: "Switch on 2,000 devices", path: "devices" },
    { text: "Plant faults", path: "faults", off: devices.faults },
  ];
  if (nodes.length === 1) return [site];
  const last = nodes.filter((n) => n.running).length < 2; // The console needs one node.
  return [
    [
      { text: "Stop the leader", path: "nodes/leader/stop", off: last || !nodes.some((n) => n.leader) },
      ...site,
    ],
    nodes.map(({ name, running }) =>
      running
        ? { text: `Stop ${name}`, path: `nodes/${name}/stop`, off: last }
        : { text: `Start ${name}`, path: `nodes/${name}/start`, broken: true }),
    lines.map(({ between, cut }) => ({
      text: `${cut ? "Mend" : "Cut"} ${between.join("–")}`,
      path: `lines/${between.join("/")}/${cut ? "mend" : "cut"}`,
      broken: cut,
    })),
  ];
}

/** @param {number} seconds */
const duration = (seconds) => (seconds < 1 ? `${Math.ceil(seconds * 1000)} ms` : `${seconds.toFixed(1)} s`);

/**
 * storyOf says what has happened since the leader was stopped, or since the faults were planted.
 * @param {State} state
 */
function storyOf({ failover, devices, nodes }) {
  if (!failover)
    return [
      devices.faults &&
        "Ten more devices get no address: one pool is full, one is closed, and one relay agent has no " +
          "subnet. Each alarm leads to its remedy.",
    ];
  const { stopped, successor, seconds } = failover;
  if (!successor && nodes.length === 2)
    return [`${stopped} has stopped. The other node waits a few seconds, and then asks the arbiter…`];
  if (!successor)
    return [
      nodes.filter((n) => n.running).length < 2
        ? `${stopped} has stopped, and one node alone cannot elect a leader.`
        : `${stopped} has stopped. The other nodes are electing a leader…`,
    ];
  return [
    el("strong", {}, `${successor} took over ${duration(seconds)} after ${stopped} stopped.`),
    devices.lost ? ` ${count(devices.lost)} leases have run out.` : " No device has lost its address.",
    devices.longest_wait_seconds > 0 &&
      ` No new device has waited for more than ${duration(devices.longest_wait_seconds)}.`,
  ];
}

/**
 * devPanel fills place with the controls, and keeps them current until left is aborted. On a real node it
 * does nothing.
 * @param {HTMLElement} place
 * @param {AbortSignal} left
 */
export function devPanel(place, left) {
  if (!simulated || me.auth_method !== "token") return; // The printed link contains a token.
  const allowed = new AbortController();
  /** @type {((state: State) => void) | undefined} */
  let show;
  const failed = (/** @type {Error} */ error) => {
    if (hasStatus(error, 403)) allowed.abort(); // Only the user of the printed link has the controls.
    return allowed.signal.aborted;
  };
  keep(place,
    AbortSignal.any([left, allowed.signal]),
    (signal) => get("/dev/state", {}, signal),
    (state) => {
      show ??= panel(place, state);
      show(state);
    },
    { every, failed });
}

/** @param {Control} control */
function act({ text, path, off }) {
  if (off) return;
  perform(text + "…", async () => {
    await consult("/dev/" + path); // The panel shows the result.
  });
}

/**
 * panel fills place with the panel, and returns the function that shows a state.
 * @param {HTMLElement} place
 * @param {State} state
 */
function panel(place, state) {
  const trouble = el("p.bad", { role: "alert" });
  const story = el("p.story", { role: "status" });
  const [holding, twice, wait] = ["with-address", "held-twice", "longest-wait"].map((name) =>
    el("dd", { id: "dev-" + name }));
  // The buttons are never replaced, and never disabled, so that they keep the keyboard focus.
  const buttons = controlsOf(state).map((group, g) =>
    group.map((_, i) =>
      el(g + i ? "button" : "button.main", { type: "button", onclick: () => act(controlsOf(state)[g][i]) })));

  /** @param {State} now */
  function draw(now) {
    state = now;
    controlsOf(state).forEach((group, g) =>
      group.forEach(({ text, off, broken }, i) => {
        const button = buttons[g][i];
        write(button, text);
        button.ariaDisabled = off ? "true" : null;
        button.classList.toggle("broken", Boolean(broken));
      }),
    );
    const { with_address, held_twice, longest_wait_seconds: longest } = state.devices;
    const told = el("p", {}, storyOf(state));
    if (told.textContent !== story.textContent) story.replaceChildren(...told.childNodes);
    write(holding, count(with_address));
    write(twice, count(held_twice));
    twice.className = held_twice ? "bad" : "good";
    write(wait, longest ? duration(longest) : "–");
    write(trouble,
      state.nodes
        .filter((n) => n.failure)
        .map((n) => `${n.name} has stopped: ${n.failure}`)
        .join(" "));
  }

  /** @type {(value: Element, name: string, title: string) => Element} */
  const figure = (value, name, title) => el("div", { title }, el("dt", {}, name), value);
  place.replaceChildren(
    el("section.dev", { "aria-label": "Simulation" },
      el("div", {},
        el("p", {},
          el("strong", {}, "This is a simulation: "),
          ["one real node serves", "two real nodes with an arbiter serve", "three real nodes serve"][
            state.nodes.length - 1
          ],
          " simulated devices."),
        el("div.controls", {},
          buttons.map((group, g) =>
            el("div", { role: "group", "aria-label": ["Experiments", "Nodes", "Lines"][g] }, group))),
        trouble),
      el("div", {},
        el("p.faint", {}, "Measured by the devices themselves"),
        el("dl", {},
          figure(holding, "online now",
            "Devices that are here and have an address. A guest that has left keeps its lease for a while"),
          figure(twice, "addresses held twice", "Addresses that two devices have ever held at the same time"),
          figure(wait, "longest wait",
            "From DISCOVER to ACK, since your last action. It includes the devices that are still waiting.")),
      ),
      story));
  return draw;
}
