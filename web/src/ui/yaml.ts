/** YAML as the server reads it. The library is loaded when somebody first needs it. */
import { READING, WRITING } from "./yamlOptions.ts";

export interface Yaml {
  write: (value: unknown) => string;
  /** Throws an error that names line and column. */
  read: (text: string) => unknown;
}

export async function loadYaml(): Promise<Yaml> {
  const { parse, stringify } = await import("yaml");
  return {
    write: value => stringify(value, WRITING),
    read: text => parse(text, READING),
  };
}
