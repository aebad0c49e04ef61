import { useEffect, useState } from "react";
import type { Graph } from "../../api/workflow.ts";
import type { Layout } from "./layout.ts";
import type { LayoutRequest } from "./worker.ts";

/** Measures the names in bold, as a selected one is drawn. */
function measureNames({ nodes }: Graph): Map<string, number> {
  const { fontSize, fontFamily } = getComputedStyle(document.body);
  const canvas = document.createElement("canvas").getContext("2d");
  if (canvas) canvas.font = `600 ${fontSize} ${fontFamily}`;
  const widthOf = (name: string): number =>
    canvas?.measureText(name).width ?? name.length * Number.parseFloat(fontSize);
  return new Map(nodes.map(({ name }) => [name, widthOf(name)]));
}

/** Returns where the tasks are drawn; `undefined` until that is known. */
export function useLayout(graph: Graph | undefined): Layout | undefined {
  const [layout, setLayout] = useState<Layout>();
  useEffect(() => {
    if (!graph) return;
    const worker = new Worker(new URL("./worker.ts", import.meta.url), { type: "module" });
    worker.onmessage = ({ data }: MessageEvent<Layout>) => {
      setLayout(data);
      worker.terminate();
    };
    worker.postMessage({ graph, widths: measureNames(graph) } satisfies LayoutRequest);
    return () => worker.terminate();
  }, [graph]);
  return layout;
}
