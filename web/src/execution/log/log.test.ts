import { expect, it } from "vitest";
import type { Chunk, Stream } from "../../api/output.ts";
import { parseAnsi } from "../../ui/ansi.ts";
import { LogBuffer } from "./buffer.ts";

let count = 0;
function chunk(data: string, stream: Stream = "stdout"): Chunk {
  count += 1;
  return { id: String(count), timestamp: "2026-12-24T12:00:00.000000Z", output_type: stream, data };
}

function linesOf(...chunks: Chunk[]): string[] {
  const buffer = new LogBuffer();
  for (const chunk of chunks) buffer.add(chunk);
  return buffer.lines.map(line => line.text);
}

it("joins lines that were cut, also where the other stream came in between", () => {
  expect(linesOf(chunk("a\nb"), chunk("error\n", "stderr"), chunk("c\n\nd"))).toEqual([
    "a",
    "error",
    "bc",
    "",
    "d",
  ]);
});

it("numbers lines also where the log doesn't begin with the first one", () => {
  const buffer = new LogBuffer(false);
  buffer.add({ ...chunk("rt\nc\nd"), line: 2 });
  expect(buffer.lines.map(line => [line.number, line.text])).toEqual([
    [2, "rt"],
    [3, "c"],
    [4, "d"],
  ]);
  buffer.prepend([{ ...chunk("a\nsta"), line: 1 }], true);
  expect(buffer.lines.map(line => [line.number, line.text])).toEqual([
    [1, "a"],
    [2, "start"],
    [3, "c"],
    [4, "d"],
  ]);
});

it("keeps the lines of merged tasks apart", () => {
  const buffer = new LogBuffer();
  const of = (task: string, data: string): Chunk => ({ ...chunk(data), execution: task, task });
  for (const part of [of("build", "bui"), of("test", "test 1\n"), of("build", "lt\n")]) buffer.add(part);
  expect(buffer.lines.map(line => [line.task, line.text])).toEqual([
    ["test", "test 1"],
    ["build", "built"],
  ]);
});

it("leaves a task's last line in its place if it has no end", () => {
  const of = (task: string, data: string): Chunk => ({ ...chunk(data), execution: task, task });
  const chunks = [of("a", "1\n2"), of("b", "3"), of("c", "4\n"), of("b", "5"), of("c", "6\n")];
  expect(linesOf(...chunks)).toEqual(["1", "2", "4", "35", "6"]);
});

it("takes each chunk once", () => {
  const once = chunk("a\n");
  expect(linesOf(once, once)).toEqual(["a"]);
});

it("shows the last state of a progress bar", () => {
  expect(linesOf(chunk("10 %\r50 %\r"), chunk("100 %\r\nnext\r\n"))).toEqual(["100 %", "next"]);
});

it("reads colours and drops other control sequences", () => {
  const { pieces, end } = parseAnsi(
    "\x1b[2K\x1b[1;31mno\x1b[0m \x1b]0;title\x07\x1b[38;5;196mred \x1b[38;2;1;2;3mx",
  );
  expect(pieces).toEqual([
    { text: "no", style: { bold: true, color: 1 } },
    { text: " ", style: {} },
    { text: "red ", style: { color: "#ff0000" } },
    { text: "x", style: { color: "#010203" } },
  ]);
  expect(end).toEqual({ color: "#010203" });
});

it("keeps a colour for the lines that follow", () => {
  const buffer = new LogBuffer();
  buffer.add(chunk("\x1b[32mgreen\nstill\x1b[0m\nplain\n"));
  expect(buffer.lines.map(line => line.style)).toEqual([undefined, { color: 2 }, undefined]);
});
