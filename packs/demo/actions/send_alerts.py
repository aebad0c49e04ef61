from st2client.client import Client
from st2common.runners.base_action import Action


class SendAlerts(Action):
    def run(self, hosts, status):
        alerts = [{"status": status, "labels": {"alertname": "DiskFull", "instance": host}} for host in hosts]
        notification = {"version": "4", "receiver": "squall", "status": status, "alerts": alerts}
        response = Client().webhooks.client.post("/webhooks/demo/alerts", notification)
        response.raise_for_status()
        return f"DiskFull is {status} for {', '.join(hosts)}"
