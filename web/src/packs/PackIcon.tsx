import { type ReactNode, useState } from "react";
import { address } from "../api/routes.ts";
import { usePackSetup } from "../catalog/packs.ts";
import "./packs.css";

/** A pack's `icon.png`, or its initial if it has none that can be shown. */
export function PackIcon({ pack }: { pack: string }): ReactNode {
  const hasIcon = usePackSetup(pack)?.has_icon;
  const [brokenPack, setBrokenPack] = useState<string>();
  if (!hasIcon || brokenPack === pack)
    return <span className="pack-icon" data-initial={pack.charAt(0)} aria-hidden="true" />;
  const source = address("GET /api/v1/packs/views/file/{ref}/{path}", {
    path: { ref: pack, path: "icon.png" },
  });
  return <img className="pack-icon" src={source} alt="" loading="lazy" onError={() => setBrokenPack(pack)} />;
}
