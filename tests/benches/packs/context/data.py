from st2common.runners.base_action import Action


class Data(Action):
    """Returns data of about `size` bytes as JSON."""

    def run(self, shape, size):
        if shape == "records":
            return [
                {"id": n, "name": f"web-{n:06}.example.com", "up": True, "note": f"{n:034}"} for n in range(size // 100)
            ]
        lines = [f"{n:097}" for n in range(size // 100)]
        return lines if shape == "lines" else " | ".join(lines)
