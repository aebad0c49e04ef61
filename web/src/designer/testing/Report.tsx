import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Coverage, TestReport, TestResult } from "../../api/workflowTests.ts";
import { StatusIcon } from "../../status/StatusIcon.tsx";
import "../../ui/diff.css";

const VERDICTS = { passed: "Passed", failed: "Failed", error: "Couldn't run" };

/** The results of a workflow's tests, failures first, and what no test reaches. */
export function Report({
  pack,
  report: { tests, coverage },
}: {
  pack: string;
  report: TestReport;
}): ReactNode {
  const passed = tests.filter(test => test.status === "passed");
  const others = tests.filter(test => test.status !== "passed");
  if (tests.length === 0) return <p className="panel-section">This workflow has no tests yet.</p>;
  return (
    <>
      <div className="panel-section">
        <h3 aria-live="polite">
          {passed.length} of {tests.length} passed
        </h3>
        {[...others, ...passed].map(test => (
          <Result key={test.file} pack={pack} test={test} />
        ))}
      </div>
      {coverage && <Gaps coverage={coverage} />}
    </>
  );
}

function Result({ pack, test }: { pack: string; test: TestResult }): ReactNode {
  return (
    <article className="test-result">
      <header>
        <StatusIcon status={test.status === "passed" ? "succeeded" : "failed"} />
        <Link to="/packs/$ref" params={{ ref: pack }} search={{ show: "files", file: test.file }}>
          {test.file.replace("tests/workflows/", "")}
        </Link>
        {VERDICTS[test.status]}
      </header>
      {test.description && <p className="hint">{test.description}</p>}
      {test.failures.map(({ message, diff }) => (
        <div key={`${message} ${diff}`}>
          <p>{message}</p>
          {diff && <Diff text={diff} />}
        </div>
      ))}
    </article>
  );
}

function Diff({ text }: { text: string }): ReactNode {
  return (
    <pre className="diff">
      <small>− expected, + actual</small>
      {text
        .trimEnd()
        .split("\n")
        .map((line, index) => {
          const Line = line.startsWith("-") ? "del" : line.startsWith("+") ? "ins" : "span";
          // biome-ignore lint/suspicious/noArrayIndexKey: lines have no other names.
          return <Line key={index}> {line}</Line>;
        })}
    </pre>
  );
}

function Gaps({ coverage }: { coverage: Coverage }): ReactNode {
  const { tasks, transitions, missed_tasks, missed_transitions } = coverage;
  const gaps = [
    ...missed_tasks.map(task => ({ key: task, task, text: `Task ${task}` })),
    ...missed_transitions.map(({ task, transition, targets }) => {
      return { key: `${task} ${transition}`, task, text: `${task} → ${targets.join(", ")}` };
    }),
  ];
  return (
    <section className="panel-section" aria-label="Coverage">
      <h3>Coverage</h3>
      <p>
        {tasks - missed_tasks.length} of {tasks} tasks, {transitions - missed_transitions.length} of{" "}
        {transitions} transitions.
        {gaps.length > 0 && " Not covered:"}
      </p>
      <ul className="test-gaps">
        {gaps.map(({ key, task, text }) => (
          <li key={key}>
            <Link to="." search={old => ({ ...old, task, edge: undefined, panel: undefined })}>
              {text}
            </Link>
          </li>
        ))}
      </ul>
    </section>
  );
}
