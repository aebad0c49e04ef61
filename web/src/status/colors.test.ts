import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { GROUPS } from "../api/status.ts";

type Rgb = [number, number, number];

const CSS = readFileSync(new URL("../style.css", import.meta.url), "utf8");

/** Returns a colour of the page in both themes, as linear light. */
function token(name: string): { light: Rgb; dark: Rgb } {
  const [, light = "", dark = ""] =
    new RegExp(`--${name}: light-dark\\((#\\w{6}), (#\\w{6})\\)`).exec(CSS) ?? [];
  return { light: linear(light), dark: linear(dark) };
}

function linear(hex: string): Rgb {
  const part = (at: number): number => {
    const value = Number.parseInt(hex.slice(at, at + 2), 16) / 255;
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  };
  return [part(1), part(3), part(5)];
}

function contrast(a: Rgb, b: Rgb): number {
  const luminance = ([red, green, blue]: Rgb): number => 0.2126 * red + 0.7152 * green + 0.0722 * blue;
  const [dark = 0, light = 0] = [luminance(a), luminance(b)].sort((x, y) => x - y);
  return (light + 0.05) / (dark + 0.05);
}

function multiply(matrix: number[][], color: Rgb): Rgb {
  return matrix.map(row => row.reduce((sum, factor, at) => sum + factor * (color[at] ?? 0), 0)) as Rgb;
}

/** How people without one kind of cones see colours (Machado, Oliveira and Fernandes, 2009). */
const SIGHTS = {
  usual: [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  protanopia: [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  deuteranopia: [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
  tritanopia: [
    [1.255528, -0.076749, -0.178779],
    [-0.078411, 0.930809, 0.147602],
    [0.004733, 0.691367, 0.3039],
  ],
};

/** Converts to OKLab, in which equal distances look equal. */
function oklab(color: Rgb): Rgb {
  const cones = multiply(
    [
      [0.4122214708, 0.5363325363, 0.0514459929],
      [0.2119034982, 0.6806995451, 0.1073969566],
      [0.0883024619, 0.2817188376, 0.6299787005],
    ],
    color,
  ).map(Math.cbrt) as Rgb;
  return multiply(
    [
      [0.2104542553, 0.793617785, -0.0040720468],
      [1.9779984951, -2.428592205, 0.4505937099],
      [0.0259040371, 0.7827717662, -0.808675766],
    ],
    cones,
  );
}

function distance(a: Rgb, b: Rgb): number {
  return Math.hypot(...a.map((value, at) => value - (b[at] ?? 0)));
}

const names = Object.keys(GROUPS);

describe.each(["light", "dark"] as const)("colours of statuses in the %s theme", theme => {
  const ground = token("ground")[theme];
  const colors = names.map(name => token(name)[theme]);

  it("can be read", () => {
    for (const color of [...colors, token("text")[theme], token("text-2")[theme]]) {
      expect(contrast(color, ground)).toBeGreaterThanOrEqual(4.5);
    }
  });

  it.each(Object.entries(SIGHTS))("can be told apart with %s sight", (_, matrix) => {
    const seen = colors.map(color => oklab(multiply(matrix, color).map(value => Math.max(0, value)) as Rgb));
    const distances = seen.flatMap((a, at) => seen.slice(at + 1).map(b => distance(a, b)));
    expect(Math.min(...distances)).toBeGreaterThan(0.05);
  });
});
