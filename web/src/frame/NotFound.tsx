import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { Notice } from "../ui/Notice.tsx";

export function NotFound(): ReactNode {
  return (
    <Notice title="Page not found">
      <p>Check that the URL is complete.</p>
      <Link to="/executions" className="button">
        Go to executions
      </Link>
    </Notice>
  );
}
