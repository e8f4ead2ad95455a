/**
 * Writes described.d.ts beside itself: types from the gateway's OpenAPI and AsyncAPI schemas, and `Ids`, which maps
 * each HTML id to its element type.
 */
import { writeFileSync } from "node:fs";
import openapiTS, { astToString } from "openapi-typescript";
import { names, read } from "./files.js";

// The generator makes a tuple only from `prefixItems`.
const withPoints = (_, schema) =>
  schema?.items?.type === "integer" && schema.minItems === 2 && schema.maxItems === 2 ? { type: "array", prefixItems: [schema.items, schema.items] } : schema;

const http = JSON.parse(read("openapi.json"), withPoints);
const socket = JSON.parse(read("asyncapi.json"));
http.components.schemas = { ...socket.components.schemas, ...http.components.schemas };
for (const [name, { payload }] of Object.entries(socket.components.messages)) {
  http.components.schemas[`${name}_message`] = payload;
}
const schemas = await openapiTS(http);

// An id used on different kinds of element gets the intersection of their types.
const pages = names.filter((name) => name.endsWith(".html"));
const ids = new Map();
for (const [, tag, id] of pages.flatMap((name) => [...read(name).matchAll(/<(\w+)[^>]*?\sid="([^"]+)"/g)])) {
  ids.set(id, (ids.get(id) ?? new Set()).add(`HTMLElementTagNameMap["${tag}"]`));
}
const members = [...ids].map(([id, kinds]) => `    "${id}": ${[...kinds].join(" & ")};\n`);

writeFileSync(
  new URL("described.d.ts", import.meta.url),
  `${astToString(schemas)}\ndeclare global {\n  interface Ids {\n${members.join("")}  }\n}\n`,
);
