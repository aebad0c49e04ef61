import type { TestProject } from "vitest/node";
import { login, run } from "./api.ts";
import { createData, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** Address of the UI, which also answers the API. */
    base: string;
    password: string;
  }
}

function provide(project: TestProject, base: string, password: string): void {
  project.provide("base", base);
  project.provide("password", password);
}

/** Starts a node with the tests' pack, unless `SQUALL_TEST_URL` names an installation, which then serves its own UI. */
export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const { SQUALL_TEST_URL: url, SQUALL_TEST_PASSWORD: password } = process.env;
  if (url) {
    if (!password) throw new Error("Set SQUALL_TEST_PASSWORD to the password of st2admin.");
    provide(project, new URL(url).origin, password);
    return async () => {};
  }
  const data = createData();
  let node: TestNode | undefined;
  let pages: Pages | undefined;
  const stop = async (): Promise<void> => {
    await pages?.close();
    await node?.stop();
    removeData(data);
  };
  try {
    node = await startNode(data);
    const api = await login(node.base, PASSWORD);
    await run(api, "packs.load", { packs: ["acme"] });
    pages = await servePages(node.base);
    provide(project, pages.base, PASSWORD);
  } catch (error) {
    await stop();
    throw error;
  }
  return stop;
}
