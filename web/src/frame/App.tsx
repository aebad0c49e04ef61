import { useQuery } from "@tanstack/react-query";
import { Outlet } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { followAs } from "../live/live.ts";
import { SessionContext, type SignedIn, sessionQuery } from "../session.ts";
import { Failure } from "../ui/Notice.tsx";
import { Frame } from "./Frame.tsx";
import { SignIn } from "./SignIn.tsx";

/** How often a node that isn't ready is asked again. */
const RETRY_INTERVAL = 3000;

/** Shows the page to users who have signed in, and the sign-in form to others. */
export function App(): ReactNode {
  const session = useQuery({
    ...sessionQuery,
    refetchInterval: query => (query.state.status === "error" ? RETRY_INTERVAL : false),
  });
  const [shown, setShown] = useState<SignedIn | null>(null);
  const { data, error } = session;
  if (!data) return error && <Failure error={error} retry={session.refetch} />;
  if (data.user && shown?.user !== data.user) {
    followAs(data.user.name);
    setShown({ user: data.user });
  }
  if (!shown) return data.user ? null : <SignIn ways={data.ways} />;
  return (
    <SessionContext value={shown}>
      {/* Another user's page begins anew. */}
      <Frame key={shown.user.name}>
        <Outlet />
      </Frame>
      {!data.user && <SignIn ways={data.ways} isAbovePage />}
    </SessionContext>
  );
}
