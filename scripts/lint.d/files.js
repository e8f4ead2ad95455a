/** The files of web/ and apps/web/ by served name. The console is excluded: it is not bundled or translated. */
import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";

/** @type {Map<string, string>} */
const paths = new Map(
  ["web", "apps/web"].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((path) => /\/.*\.\w+$/.test(path) && !/^(src|console)\//.test(path))
      .map((path) => [path.startsWith("languages/") ? path : basename(path), `${folder}/${path}`]),
  ),
);

export const names = [...paths.keys()].sort();

/** @param {string} name */
export const read = (name) => readFileSync(paths.get(name) ?? name, "utf8");
