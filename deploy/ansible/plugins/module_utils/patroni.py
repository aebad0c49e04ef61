"""A client of Patroni's REST API."""

import http.client
import json
import ssl

from ansible_collections.squall.squall.plugins.module_utils.host import AUTHORITY, SERVERS_DIR, NotYetError


def call(address, path, method="GET", body=None):
    context = ssl.create_default_context(cafile=AUTHORITY)
    context.load_cert_chain(f"{SERVERS_DIR}/postgresql.pem")
    connection = http.client.HTTPSConnection(address, context=context, timeout=15)
    try:
        connection.request(method, path, body and json.dumps(body))
        response = connection.getresponse()
        if response.status != http.client.OK:
            raise NotYetError(f"{address}{path} answers {response.status}")
        return json.load(response)
    except (OSError, http.client.HTTPException) as error:
        raise NotYetError(f"Patroni at {address} doesn't answer ({error})") from error
    finally:
        connection.close()


def replication(address):
    """Returns the names of the primary and the standbys that it streams to, and whether one of these is synchronous."""
    by_role = {member["role"]: member for member in call(address, "/cluster")["members"]}
    if "leader" not in by_role:
        raise NotYetError("there is no primary")
    standbys = call(by_role["leader"]["api_url"].split("/")[2], "/primary").get("replication", [])
    streaming = [standby["application_name"] for standby in standbys if standby["state"] == "streaming"]
    return [by_role["leader"]["name"], *streaming], by_role.get("sync_standby", {}).get("name") in streaming
