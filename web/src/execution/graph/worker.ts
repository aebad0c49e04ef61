import type { Graph } from "../../api/workflow.ts";
import { place } from "./layout.ts";

export interface LayoutRequest {
  graph: Graph;
  /** The width of each name in the page's font, in pixels. */
  widths: Map<string, number>;
}

/** Places the tasks beside the page: for hundreds of them that takes a while. */
addEventListener("message", ({ data }: MessageEvent<LayoutRequest>) =>
  postMessage(place(data.graph, name => data.widths.get(name) ?? 0)),
);
