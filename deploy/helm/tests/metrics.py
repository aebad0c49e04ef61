"""A real Prometheus in the lab, with stand-ins for the Prometheus Operator and prometheus-adapter."""

import json
import os
import re
import ssl
import tempfile
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit
from urllib.request import urlopen

import yaml
from chart import ROOT, run, server

ADDRESS = "127.0.0.1:9090"
GROUP, VERSION = "external.metrics.k8s.io", "v1beta1"


def query(expression):
    with urlopen(f"http://{ADDRESS}/api/v1/query?{urlencode({'query': expression})}", timeout=60) as response:
        return [float(series["value"][1]) for series in json.load(response)["data"]["result"]]


@contextmanager
def prometheus(release, monitor):
    """Scrapes the present targets of a ServiceMonitor, with the Operator's labels. Debian's build can't discover them."""
    (endpoint,) = monitor["spec"]["endpoints"]
    selector = ",".join(map("=".join, monitor["spec"]["selector"]["matchLabels"].items()))
    service = release.kubectl("get", "services", "-l", selector, "-ojsonpath={.items[*].metadata.name}")
    (subset,) = json.loads(release.kubectl("get", f"endpoints/{service}", "-ojson"))["subsets"]
    (port,) = (port["port"] for port in subset["ports"] if port["name"] == endpoint["port"])
    labels = {"namespace": release.namespace, "service": service}
    targets = [
        {"targets": [f"{pod['ip']}:{port}"], "labels": {**labels, "__meta_kubernetes_pod_name": pod["targetRef"]["name"]}}
        for pod in subset["addresses"]
    ]
    rules = [{key.replace("Label", "_label"): value for key, value in rule.items()} for rule in endpoint["relabelings"]]
    job = {"job_name": "monitor", "scrape_interval": "5s", "static_configs": targets, "relabel_configs": rules}
    with tempfile.TemporaryDirectory() as data:
        Path(data, "config").write_text(json.dumps({"scrape_configs": [job]}))
        with server(
            "prometheus", f"--config.file={data}/config", f"--storage.tsdb.path={data}", f"--web.listen-address={ADDRESS}"
        ):
            yield


class Adapter(BaseHTTPRequestHandler):
    """Serves the external metric of the manual's rule for prometheus-adapter."""

    def do_GET(self):
        manual = (ROOT / "docs/operations/kubernetes.md").read_text()
        (rule,) = yaml.safe_load(re.search(r"# prometheus-adapter's values.*?(?=```)", manual, re.S)[0])["rules"]["external"]
        name, url, version = rule["name"]["as"], urlsplit(self.path), f"{GROUP}/{VERSION}"
        if url.path == f"/apis/{version}":
            resource = {"name": name, "namespaced": True, "kind": "ExternalMetricValueList", "verbs": ["get"]}
            body = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": [resource]}
        elif found := re.fullmatch(f"/apis/{version}/namespaces/(.+)/{name}", url.path):
            labels = re.sub(r"=([^,]+)", r'="\1"', f"namespace={found[1]},{parse_qs(url.query)['labelSelector'][0]}")
            values = query(rule["metricsQuery"].replace("<<.Series>>", rule["seriesQuery"]).replace("<<.LabelMatchers>>", labels))
            now = time.strftime("%FT%TZ", time.gmtime())
            items = [{"metricName": name, "timestamp": now, "value": str(value)} for value in values]
            body = {"kind": "ExternalMetricValueList", "apiVersion": version, "items": items}
        else:
            return self.send_error(404)
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


@contextmanager
def adapter(release):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*(f"{os.environ['LAB']}/{name}.pem" for name in ("cert", "key")))
    with ThreadingHTTPServer(("127.0.0.1", 0), Adapter) as listener:
        listener.socket = tls.wrap_socket(listener.socket, server_side=True)
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        release.kubectl("create", "service", "externalname", "adapter", "--external-name=localhost")
        service = {"namespace": release.namespace, "name": "adapter", "port": listener.server_port}
        spec = {"group": GROUP, "version": VERSION, "groupPriorityMinimum": 100, "versionPriority": 100}
        spec |= {"service": service, "insecureSkipTLSVerify": True}
        header = {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": f"{VERSION}.{GROUP}"}}
        run("kubectl", "create", "-f-", input=json.dumps({**header, "spec": spec}))
        try:
            yield
        finally:
            run("kubectl", "delete", f"apiservice/{VERSION}.{GROUP}")
            listener.shutdown()
