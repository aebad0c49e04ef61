import { useVirtualizer } from "@tanstack/react-virtual";
import {
  type CSSProperties,
  type ReactNode,
  type UIEvent,
  useCallback,
  useEffect,
  useLayoutEffect,
  useMemo,
  useRef,
  useState,
} from "react";
import { useSwitch } from "../../ui/switch.ts";
import { LineView } from "./LineView.tsx";
import { LogTools } from "./LogTools.tsx";
import { timesSwitch, wrapSwitch } from "./switches.ts";
import { useFind } from "./useFind.ts";
import type { FollowedLog } from "./useLog.ts";
import { useMark } from "./useMark.ts";
import "./log.css";

interface Props {
  log: FollowedLog;
  /** Marked lines, as `214` or `214-220`. */
  marked?: string | undefined;
  /** The text that is searched for at first. */
  find?: string | undefined;
}

const LINE_HEIGHT = 20;
/** Distance from the end in pixels at which the log still follows. */
const AT_END = 24;
/** Distance from the first line in pixels at which earlier ones are read. */
const AT_START = 400;

function markedRange(text: string | undefined): [number, number] {
  const [from = 0, to = from] = (text ?? "").split("-").map(Number);
  return from <= to ? [from, to] : [to, from];
}

/** An output: opens at its end, or at the marked lines, and follows until somebody scrolls up. */
export function LogView({ log, marked, find = "" }: Props): ReactNode {
  const { lines, output, earlier, before, readEarlier } = log;
  const isMerged = output.below;
  const namesHost = useMemo(() => isMerged && lines.some(line => line.host), [isMerged, lines]);
  const wraps = useSwitch(wrapSwitch);
  const hasTimes = useSwitch(timesSwitch);
  const scroller = useRef<HTMLDivElement>(null);
  const virtual = useVirtualizer({
    count: lines.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => LINE_HEIGHT,
    // Lines keep their measured heights when others come before them.
    getItemKey: useCallback((index: number) => index - earlier, [earlier]),
    overscan: 20,
  });
  const items = virtual.getVirtualItems();
  const [first, last] = isMerged ? [0, 0] : markedRange(marked);

  const follows = useRef(first === 0);
  useLayoutEffect(() => {
    if (follows.current && lines.length > 0) virtual.scrollToIndex(lines.length - 1, { align: "end" });
  }, [lines.length, virtual]);
  const known = useRef(earlier);
  useLayoutEffect(() => {
    const added = earlier - known.current;
    known.current = earlier;
    if (added > 0 && scroller.current) scroller.current.scrollTop += added * LINE_HEIGHT;
  }, [earlier]);

  const hasShownMark = useRef(false);
  useEffect(() => {
    if (first === 0 || hasShownMark.current || lines.length === 0) return;
    const index = lines.findIndex(line => line.number !== null && line.number >= first);
    const isBefore = index < 0 || (index === 0 && lines[0]?.number !== first);
    if (isBefore && before !== null) {
      void readEarlier({ execution: output.id, number: first });
    } else if (index >= 0) {
      hasShownMark.current = true;
      virtual.scrollToIndex(index, { align: "center" });
    }
  }, [first, lines, before, readEarlier, output.id, virtual]);

  const [text, setText] = useState(find);
  const found = useFind(log, text);
  const [target, setTarget] = useState<string | null>(null);
  const shown = useRef<string | null>(null);
  const mark = useRef(useMark());
  useEffect(() => {
    const hit = found.hits.find(hit => hit.key === target);
    if (!hit || shown.current === target) return;
    follows.current = false;
    if (hit.index === null) {
      void readEarlier(hit.place);
      return;
    }
    shown.current = target;
    virtual.scrollToIndex(hit.index, { align: "center" });
    if (!isMerged) mark.current(String(hit.place.number));
  }, [found.hits, target, readEarlier, virtual, isMerged]);
  // Somebody may press Enter before the hits are known.
  const [step, setStep] = useState<1 | -1 | 0>(find && !marked ? 1 : 0);
  const isFound = found.wanted === text.trim().toLowerCase() && found.hits.length > 0;
  useEffect(() => {
    if (step === 0 || !isFound) return;
    setStep(0);
    const { hits } = found;
    const now = hits.findIndex(hit => hit.key === target);
    const next = now < 0 && step < 0 ? hits.length - 1 : (now + step + hits.length) % hits.length;
    shown.current = null;
    setTarget(hits[next]?.key ?? null);
  }, [step, isFound, found, target]);

  const showEnd = (): void => {
    follows.current = true;
    hasShownMark.current = true;
    setText("");
    log.showEnd();
  };

  const onScroll = ({ currentTarget }: UIEvent<HTMLElement>): void => {
    const { scrollHeight, scrollTop, clientHeight } = currentTarget;
    follows.current = !log.hasLater && scrollHeight - scrollTop - clientHeight < AT_END;
    if (scrollTop < AT_START && before !== null && !follows.current) void readEarlier();
  };

  if (lines.length === 0 && !output.onlyErrors) {
    return <p className="log-empty">{log.isComplete ? "No output." : "No output yet."}</p>;
  }
  const digits = String(lines.at(-1)?.number ?? lines.length).length;
  return (
    <div
      className="log"
      data-wraps={wraps}
      data-times={hasTimes}
      style={{ "--digits": Math.max(3, digits) } as CSSProperties}
    >
      <LogTools
        log={log}
        text={text}
        setText={text => {
          setText(text);
          setStep(0);
        }}
        found={found}
        shown={target}
        showHit={setStep}
      />
      <section
        ref={scroller}
        className="lines"
        aria-label="Log"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be in reach of the keyboard.
        tabIndex={0}
        onScroll={onScroll}
      >
        <div style={{ height: virtual.getTotalSize() }}>
          {/* Lines follow each other in one box: far down in a long log, browsers place single ones inexactly. */}
          <div style={{ transform: `translateY(${items[0]?.start ?? 0}px)` }}>
            {items.map(item => {
              const line = lines[item.index];
              const isMarked =
                first > 0 && line?.number != null && line.number >= first && line.number <= last;
              return (
                line && (
                  <LineView
                    key={item.key}
                    measure={virtual.measureElement}
                    index={item.index}
                    line={line}
                    isMarked={isMarked}
                    isHit={found.wanted !== "" && line.text.toLowerCase().includes(found.wanted)}
                    marked={first}
                    isMerged={isMerged}
                    namesHost={namesHost}
                  />
                )
              );
            })}
          </div>
        </div>
      </section>
      {log.hasLater && (
        <p className="log-state">
          Later lines aren't loaded.{" "}
          <button type="button" className="button quiet" onClick={showEnd}>
            Jump to end
          </button>
        </p>
      )}
      {!log.isComplete && !log.hasLater && (
        <p className="log-state" role="status">
          {log.isBroken ? "Connection lost. Reconnecting…" : "Streaming output…"}
        </p>
      )}
      {log.isComplete && lines.length === 0 && <p className="log-state">No output on stderr.</p>}
    </div>
  );
}
