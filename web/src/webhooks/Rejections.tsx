import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { every } from "../api/every.ts";
import { listRejections } from "../api/webhooks.ts";
import { usePermissions } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { Failure } from "../ui/Notice.tsx";

const REFRESH_INTERVAL = 10_000;

/** The reasons for which a webhook has lately rejected deliveries, if there are any. */
export function Rejections({ url }: { url: string }): ReactNode {
  const canView = usePermissions([{ permission: "webhook_view", uid: `webhook:${url}` }])?.[0];
  const { data, error, refetch } = useQuery({
    queryKey: ["rejections", url],
    queryFn: ({ signal }) => listRejections(url, signal),
    refetchInterval: every(REFRESH_INTERVAL),
    enabled: canView === true,
  });
  if (canView === false)
    return <p className="quiet-text">To see rejected deliveries, you need webhook_view.</p>;
  if (error) return <Failure error={error} retry={refetch} />;
  if (!data?.length) return null;
  return (
    <>
      <h3>Rejected deliveries</h3>
      <table className="rows rejections" aria-label="Rejected deliveries">
        <thead>
          <tr>
            <th>Last rejected</th>
            <th>Last sender</th>
            <th>Reason</th>
          </tr>
        </thead>
        <tbody>
          {data.map(({ status, reason, count, last_at, client }) => (
            <tr key={`${status} ${reason}`}>
              <td data-label="Last rejected">
                <Time at={Date.parse(last_at)} />
              </td>
              <td data-label="Last sender">{client}</td>
              <td data-label="Reason">
                {status}: {reason}
                {count > 1 && ` (${count.toLocaleString("en")} times)`}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}
