import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { type Installation, installPacks } from "../api/packs.ts";
import { randomName } from "../platform.ts";

/** Returns the mutation that installs a pack and shows how that goes on. */
export function useInstallation() {
  const navigate = useNavigate();
  // A double click installs it once.
  const [key, setKey] = useState(randomName);
  return useMutation({
    mutationFn: (installation: Installation) => installPacks(installation, key),
    onSuccess: id => navigate({ to: "/packs/installation/$id", params: { id } }),
    onError: () => setKey(randomName()),
  });
}
