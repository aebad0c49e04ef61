"""Sends webhooks that the senders' own libraries have signed or encoded, and checks the responses.

Arguments: the base URL of the webhooks, their secret, a token, and the directory in which npm has installed Octokit.
"""

from __future__ import annotations

import base64
import hmac
import json
import subprocess
import sys
import time
from datetime import datetime, timezone
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

from cloudevents.conversion import to_binary, to_structured
from cloudevents.http import CloudEvent
from slack_sdk.signature import SignatureVerifier
from standardwebhooks import Webhook
from stripe import WebhookSignature

BASE, SECRET, TOKEN, NPM_DIRECTORY = sys.argv[1:]
WRONG_SECRET = "whsec_" + base64.b64encode(b"another secret of 24 byt").decode()
OCTOKIT = "import {sign} from '@octokit/webhooks-methods'; console.log(await sign(...process.argv.slice(1)))"


def post(url, headers, body, expected):
    request = Request(f"{BASE}/{url}", body.encode(), {"Content-Type": "application/json", **headers})
    try:
        response = build_opener(ProxyHandler({})).open(request, timeout=60)
    except HTTPError as error:
        response = error
    text = response.read().decode()
    assert response.status == expected, (url, headers, response.status, text)
    return text


def github(secret, delivery, _seconds, body):
    command = ["node", "--input-type=module", "--eval", OCTOKIT, secret, body]
    signature = subprocess.check_output(command, cwd=NPM_DIRECTORY, text=True, timeout=60).strip()
    return {"X-Hub-Signature-256": signature, "X-GitHub-Delivery": delivery}


def standard(secret, delivery, seconds, body):
    moment = datetime.fromtimestamp(seconds, timezone.utc)
    # During a rotation, the sender signs with two secrets.
    signatures = " ".join(Webhook(each).sign(delivery, moment, body) for each in (WRONG_SECRET, secret))
    return {"webhook-id": delivery, "webhook-timestamp": str(seconds), "webhook-signature": signatures}


def gitlab_token(secret, delivery, _seconds, _body):
    return {"X-Gitlab-Token": secret, "Idempotency-Key": delivery}


def slack(secret, _delivery, seconds, body):
    signature = SignatureVerifier(secret).generate_signature(timestamp=str(seconds), body=body)
    return {"X-Slack-Signature": signature, "X-Slack-Request-Timestamp": str(seconds)}


def stripe(secret, _delivery, seconds, body):
    return {"Stripe-Signature": WebhookSignature.generate_signature_header(body, secret, seconds)}


def custom(algorithm):
    def sign(secret, delivery, _seconds, body):
        digest = hmac.digest(secret.encode(), body.encode(), algorithm)
        return {"X-Mac": base64.b64encode(digest).decode(), "X-Id": delivery}

    return sign


def send_signed(url, sign, has_timestamp):
    """Sends two events, and repeats the first."""
    now = int(time.time())
    for attempt, delivery in enumerate(["1", "2", "1"]):
        body = json.dumps({"url": url, "id": delivery, "event_id": delivery, "text": "é"}, indent=3, ensure_ascii=False)
        post(url, sign(SECRET, delivery, now + attempt, body), body, 200 if url == "slack" else 202)
    post(url, sign(WRONG_SECRET, "3", now, "{}"), "{}", 401)
    if has_timestamp:
        for skew in (-600, 600):
            assert "timestamp" in post(url, sign(SECRET, "3", now + skew, "{}"), "{}", 401)


def send_cloud_events():
    """Sends two events, and repeats them in the other modes."""
    login = {"Authorization": f"Bearer {TOKEN}"}
    events = [CloudEvent({"type": "test", "source": "sdk", "id": each}, {"url": "cloud", "id": each}) for each in "12"]
    for headers, body in (to_binary(events[0]), to_structured(events[1]), to_binary(events[1])):
        post("cloud", {**headers, **login}, body.decode(), 202)
    batch = json.dumps([json.loads(to_structured(event)[1]) for event in events])
    post("cloud", {"Content-Type": "application/cloudevents-batch+json", **login}, batch, 202)


def main():
    for url, sign in {"standard": standard, "gitlab": standard, "slack": slack, "stripe": stripe}.items():
        send_signed(url, sign, has_timestamp=True)
    untimed = {"github": github, "gitlab_token": gitlab_token, "sha1": custom("sha1"), "sha512": custom("sha512")}
    for url, sign in untimed.items():
        send_signed(url, sign, has_timestamp=False)
    challenge = json.dumps({"type": "url_verification", "challenge": "abc"})
    assert json.loads(post("slack", slack(SECRET, "", int(time.time()), challenge), challenge, 200))["challenge"] == "abc"
    send_cloud_events()


if __name__ == "__main__":
    main()
