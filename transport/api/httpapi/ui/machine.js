// Makes a form for each command and query that /openapi.json describes.

import { ask, askOwn, own } from "./api.js";
import { byId, h, onSubmit, update } from "./dom.js";
import { duration, failure, integer } from "./format.js";

let described; // the description of the present forms, as JSON

export { refresh as enter };

export function forget() {
  described = undefined;
  for (const id of ["machine-name", "commands", "queries"]) update(byId(id));
}

// refresh replaces the forms if the script has changed. Otherwise they keep what was typed.
export async function refresh() {
  try {
    const { info, paths } = await askOwn("/openapi.json");
    update(byId("machine-name"), h("h2", {}, info.title, " ", h("small", {}, `version ${info.version}`)));
    const description = JSON.stringify([info, paths]);
    if (description === described) return;
    described = description;
    for (const kind of ["commands", "queries"]) byId(kind).replaceChildren(...forms(kind, paths));
  } catch (error) {
    update(byId("machine-name"), failure(error));
  }
}

function forms(kind, paths) {
  const prefix = own(`/v1/${kind}/`);
  const list = Object.keys(paths)
    .filter((path) => path.startsWith(prefix))
    .map((path) => callForm(kind, path.slice(prefix.length), paths[path].post));
  return list.length > 0 ? list : [h("p", { class: "muted" }, `The machine describes no ${kind}.`)];
}

function callForm(kind, name, operation) {
  const writes = kind === "commands";
  const { schema } = operation.requestBody.content["application/json"];
  const { properties } = schema.oneOf?.[0] ?? schema;
  const fields = (operation["x-parameters"] ?? []).map((p) => field(p, properties[p]));
  const rest = operation["x-variadic"] ? field("further, in JSON", { type: '1, "two"' }) : null;
  const output = h("output");
  const form = h("form", { class: "card stack", "aria-label": name },
    h("div", { class: "row" },
      h("h3", { class: "grow" }, h("code", {}, name)), h("small", {}, operation.description)),
    h("div", { class: "fields" },
      [...fields, rest].map((f) => f?.label),
      h("button", { class: writes && "primary" }, writes ? "Call" : "Query")),
    output);
  onSubmit(form, async () => {
    const values = fields.map(encode);
    if (rest?.input.value.trim()) values.push(rest.input.value);
    while (values.at(-1) === "null") values.pop();
    const path = own(`/v1/${kind}/${encodeURIComponent(name)}`);
    update(output, await call(path, { body: `[${values.join(",")}]`, writes }));
  });
  return form;
}

// field returns the input of a parameter. It has no name, which could shadow a method of the form.
function field(name, schema) {
  const type = schema.enum?.join(" | ") ?? schema.type ?? "";
  const input = h("input", {
    placeholder: "default" in schema ? `${type} = ${JSON.stringify(schema.default)}` : type,
    title: schema.description,
    autocomplete: "off", autocapitalize: "off", spellcheck: "false",
  });
  return { input, label: h("label", {}, name, input), isString: schema.type === "string" };
}

// encode returns an argument in JSON. JSON is passed on as it was typed, because JavaScript would
// round long integers. For a parameter of the type string, 7 is "7".
function encode({ input: { value: text }, isString }) {
  try {
    return typeof JSON.parse(text) !== "string" && isString ? JSON.stringify(text) : text;
  } catch {
    return JSON.stringify(text || null);
  }
}

async function call(path, options) {
  const began = performance.now();
  try {
    const { value, index } = await ask(path, options);
    return [
      h("pre", { tabindex: 0 }, JSON.stringify(value, null, 2)),
      h("small", {}, `index ${integer(index)} · ${duration((performance.now() - began) / 1000)}`),
    ];
  } catch (error) {
    return failure(error);
  }
}
