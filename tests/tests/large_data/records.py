from st2common.runners.base_action import Action


class Records(Action):
    """Returns the last of the given records, or else new ones of 155 bytes each."""

    def run(self, count, hosts, password):
        if hosts:
            return hosts[-1]
        hosts = [
            {
                "id": 100000 + number,
                "name": f"host-{number:06}",
                "ip": "10.20.30.40",
                "up": True,
                "tags": ["web", "prod", "eu"],
                "site": {"dc": "fra1", "rack": 10 + number % 10},
                "os": "debian-12",
                "cpus": 4,
                "gb": 8,
            }
            for number in range(count)
        ]
        if password:
            hosts[-1]["os"] = f"uses {password}"
        return hosts
